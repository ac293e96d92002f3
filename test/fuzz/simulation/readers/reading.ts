/** Asks a reader through its library function, as a black box, and compares the answer with the state after an entry. */
import { isDeepStrictEqual } from 'node:util';
import { latin1 } from '../../../../src/base/bytes/order.ts';
import { hashkv } from '../../../../src/commands/hashkv/command.ts';
import { kvGet } from '../../../../src/commands/kv/get-command.ts';
import { kvHistory } from '../../../../src/commands/kv/history-command.ts';
import { kvLs } from '../../../../src/commands/kv/ls-command.ts';
import type { Finding } from '../../../../src/errors.ts';
import { fingerprintsIn } from '../files.ts';
import { ancestorsOf, type TrueEntry } from '../state.ts';
import { type Question, writeQuestion } from './question.ts';
import { type Change, changesUpTo, hashAt, liveAmong } from './truth.ts';

export interface Answer {
  /** The items that the reader has shown. */
  lines: string[];
  /** Returns whether the member gave this answer after `entry`. */
  fits(entry: TrueEntry): boolean;
  /** Returns the changes up to `entry` that a history does not list. */
  omitted?(entry: TrueEntry): Change[];
}

export interface Reading {
  /** The command shows an answer and exits with 0 or with 3, or it fails with `error`. */
  outcome: 'exit 0' | 'exit 3' | 'failure';
  answer?: Answer;
  error?: unknown;
  /** The findings and the notices. */
  messages: string[];
  commandLine: string;
  hasChangedInput: boolean;
}

interface Options {
  rev?: number;
  until?: Date;
  backups?: string;
  onFinding(finding: Finding): void;
  onNotice(line: string): void;
}

type Reader = (path: string, options: Options, question: Question) => Promise<Answer>;

const isAsked = ({ key, isPrefix }: Question, name: string): boolean =>
  isPrefix ? name.startsWith(key) : name === key;

/** Returns an answer that must have exactly one line for each live key that was asked for. */
function listing(
  lines: string[],
  question: Question,
  format: (key: string, record: string) => string,
): Answer {
  const expected = ({ state }: TrueEntry): string[] =>
    [...state.keys.keys()]
      .filter((key) => isAsked(question, key))
      .sort()
      .map((key) => format(key, state.keys.get(key)!));
  return { lines, fits: (entry) => isDeepStrictEqual(lines, expected(entry)) };
}

const READERS: Record<Question['reader'], Reader> = {
  async get(path, options, question) {
    const items = kvGet(path, question.key, { ...options, prefix: question.isPrefix });
    const lines = await Array.fromAsync(items, (item) => {
      const fields = [item.modRevision, item.createRevision, item.version, BigInt(`0x${item.leaseId ?? 0}`)];
      return `${latin1(item.key)} ${fields.join()} ${latin1(item.value)}`;
    });
    return listing(lines, question, (key, record) => `${key} ${record}`);
  },

  async ls(path, options, question) {
    const items = await Array.fromAsync(kvLs(path, { ...options, prefix: question.key, depth: 0 }));
    const lines = items.flatMap(({ name, directory, sizeBytes }) =>
      directory ? [] : `${name} ${sizeBytes}`,
    );
    return listing(lines, question, (key, record) => `${key} ${record.length - record.indexOf(' ') - 1}`);
  },

  async hashkv(path, options, { revision, subject, folder }) {
    const { hash, hashRevision, compactRevision } = await hashkv(path, options);
    // The hash of a revision changes with each compaction, and the member served each of them for a while.
    const inputs = [subject, ...folder.map(({ backup }) => backup)];
    const isCompaction = ({ state }: TrueEntry): boolean => (state.compactRevision || -1) === compactRevision;
    return {
      lines: [`hash ${hash} at revision ${hashRevision}, compacted at ${compactRevision}`],
      fits: (entry) =>
        hashRevision === (revision ?? entry.state.revision) &&
        inputs.some(({ last }) => ancestorsOf(last).some(isCompaction)) &&
        hash === hashAt(entry, compactRevision),
    };
  },

  async history(path, options, question) {
    const items = kvHistory(path, question.key, { ...options, prefix: question.isPrefix });
    const lines = await Array.fromAsync(items, ({ key, revision, version, sizeBytes }) =>
      [revision, key, version ?? 0, sizeBytes ?? 0].join(' '),
    );
    const lineOf = ({ key, revision, version, sizeBytes }: Change): string =>
      [revision, key, version, sizeBytes].join(' ');
    const listed = new Set(lines);
    const isListed = (change: Change): boolean => listed.has(lineOf(change));
    const asked = (entry: TrueEntry): Change[] =>
      changesUpTo(entry).filter(({ key }) => isAsked(question, key));
    const fits = (entry: TrueEntry): boolean => {
      const changes = asked(entry);
      const live = liveAmong(changes);
      const isRetained = (change: Change): boolean =>
        live.has(change) || change.revision > question.subject.last.state.compactRevision;
      const expected = changes.filter((change) => isRetained(change) || isListed(change));
      return isDeepStrictEqual(lines, expected.map(lineOf));
    };
    return { lines, fits, omitted: (entry) => asked(entry).filter((change) => !isListed(change)) };
  },
};

/** Writes the files of the question into the new `folder`, and asks it. */
export async function runReader(folder: string, question: Question): Promise<Reading> {
  const { reader, revision, timeMs } = question;
  const [path, backups] = writeQuestion(folder, question);
  const before = fingerprintsIn(folder);
  const messages: string[] = [];
  let hasDamage = false;
  const options: Options = {
    ...(revision !== undefined && { rev: revision }),
    ...(timeMs !== undefined && { until: new Date(timeMs) }),
    ...(backups !== undefined && { backups }),
    onNotice: (line) => void messages.push(line),
    onFinding({ severity, code, message }) {
      hasDamage ||= severity !== 'note';
      messages.push(`${severity} ${code}: ${message}`);
    },
  };
  const ending = await READERS[reader](path, options, question).then(
    (answer) => ({ outcome: hasDamage ? 'exit 3' : 'exit 0', answer }) as const,
    (error: unknown) => ({ outcome: 'failure', error }) as const,
  );
  const commandLine = formatCommand(path, options, question);
  return { ...ending, messages, commandLine, hasChangedInput: fingerprintsIn(folder) !== before };
}

function formatCommand(path: string, { rev, until, backups }: Options, question: Question): string {
  const { reader, key, isPrefix } = question;
  const words = reader === 'hashkv' ? [reader, path] : ['kv', reader, path, key];
  if (reader === 'ls') words.push('--depth 0');
  else if (isPrefix && reader !== 'hashkv') words.push('--prefix');
  if (rev) words.push(`--rev ${rev}`);
  if (until) words.push(`--until ${until.toISOString()}`);
  if (backups) words.push(`--backups ${backups}`);
  return `etcdkit ${words.join(' ')}`;
}
