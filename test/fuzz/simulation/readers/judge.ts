/** Judges the answer of a reader against the true history. */
import { ToolError } from '../../../../src/errors.ts';
import { hasSilentDamage, reachOf } from '../assumptions.ts';
import type { Moment } from '../cluster.ts';
import { damagedBytes, hasDamage, type Input, isIntact, PAGE_SIZE } from '../files.ts';
import type { Fault } from '../judge.ts';
import { ancestorsOf, newestOf, type TrueEntry } from '../state.ts';
import type { Question } from './question.ts';
import { holdsAnswer, holdsChanges, isSound } from './reach.ts';
import type { Answer, Reading } from './reading.ts';
import { entriesAround, entriesAt, isOfOneHistory, renewalAfter, renewalBefore } from './truth.ts';

interface Case {
  question: Question;
  moment: Moment;
  /** A folder for temporary files. */
  folder: string;
}

const ZERO_PAGE = '\0'.repeat(PAGE_SIZE);

export async function judgeReading(reading: Reading, asked: Case): Promise<Fault | undefined> {
  const { outcome, answer, error } = reading;
  const { question } = asked;
  if (reading.hasChangedInput) return { kind: 'changed-input', detail: 'an input has changed' };
  if (outcome === 'failure' && !(error instanceof ToolError)) return { kind: 'crash', detail: String(error) };
  if (outcome !== 'exit 0' && isSound(question) && holdsAnswer(question))
    return { kind: 'too-strict', detail: `${outcome}, but the inputs hold the answer` };
  if (!answer) return undefined;
  const entry = rightEntries(asked).find((candidate) => answer.fits(candidate));
  if (entry) return judgeLength(answer, entry, question);
  return outcome === 'exit 0' ? await explain(answer, asked) : undefined;
}

/** Returns the newest entry of an input that is committed. A backup of the second cluster has no other. */
function endOf({ kind, last }: Input, { committed }: Moment): TrueEntry {
  return kind === 'directory' ? ancestorsOf(last).find((entry) => committed.has(entry))! : last;
}

/** Returns the entries that an input stands for at the point of the question. */
function entriesOf(input: Input, { question: { revision, timeMs }, moment }: Case): TrueEntry[] {
  const end = endOf(input, moment);
  if (revision !== undefined) return entriesAt(end, revision);
  if (timeMs !== undefined) return isTakenBefore(input, timeMs) ? [] : entriesAround(end, timeMs);
  return ancestorsOf(end).filter(({ serial }) => serial >= (input.served ?? end).serial);
}

const isTakenBefore = ({ taken }: Input, timeMs: number): boolean => (taken?.timeMs ?? Infinity) < timeMs;

/** Returns the entries whose states are right answers. */
function rightEntries(asked: Case): TrueEntry[] {
  const { subject, folder, timeMs } = asked.question;
  const own = entriesOf(subject, asked);
  if (timeMs === undefined) return own;
  // At that time, the cluster may have been in a history that a restore has since abandoned.
  const current = newestOf([...asked.moment.committed].filter((entry) => entry.timeMs <= timeMs));
  const witnesses = folder
    .map(({ backup }) => backup)
    .filter(({ last }) => ancestorsOf(last).includes(current!) || isOfOneHistory(last, subject.last));
  const lineage = ancestorsOf(subject.last);
  const showsOtherHistory = (backup: Input): boolean => {
    const before = renewalBefore(backup.last, timeMs);
    if (!before || lineage.includes(before) || !isIntact(backup)) return false;
    const isHeld = before.state.revision >= backup.last.state.compactRevision;
    return isHeld && renewalAfter(backup.last, timeMs) !== undefined;
  };
  const isRestoredLater = lineage.some(
    (entry) => entry.timeMs > timeMs && entry.history > (current?.history ?? 0),
  );
  const isRefuted = isRestoredLater && witnesses.some(showsOtherHistory);
  return [...(isRefuted ? [] : own), ...witnesses.flatMap((backup) => entriesOf(backup, asked))];
}

/** With `--backups`, a history must list each change that the inputs hold. */
function judgeLength(answer: Answer, entry: TrueEntry, question: Question): Fault | undefined {
  if (question.folderUse !== 'backups' || question.subject.kind !== 'directory' || !isSound(question))
    return undefined;
  const held = answer.omitted?.(entry).find(({ revision }) => holdsChanges(question, revision));
  return held && { kind: 'short-history', detail: `it lacks ${held.key} at revision ${held.revision}` };
}

/** Returns whether a backup ends inside a page or inside its SHA-256. */
function showsCut({ kind, files: [file] }: Input): boolean {
  return kind === 'backup' && hasDamage(file!, 'cut') && damagedBytes(file!)!.length % PAGE_SIZE > 0;
}

/** Returns the kind of a wrong answer, and the assumption that exempts it. */
async function explain(answer: Answer, asked: Case): Promise<Fault> {
  const { question, moment, folder } = asked;
  const { subject, revision, timeMs } = question;
  const backups = question.folder.map(({ backup }) => backup);
  const fits = (entry: TrueEntry): boolean => answer.fits(entry);
  if (timeMs !== undefined && [subject, ...backups].every((input) => isTakenBefore(input, timeMs)))
    return { kind: 'time-after-backup', detail: 'every backup was taken before that time' };
  const zeroed = answer.lines.find((line) => line.startsWith('/registry/') && line.includes(ZERO_PAGE));
  if (zeroed) return { kind: 'zeroed-value', detail: `${zeroed.split(' ', 1)[0]} has a page of zeros` };
  const lineage = ancestorsOf(endOf(subject, moment));
  const source = backups.find(
    (backup) => !lineage.includes(backup.last) && entriesOf(backup, asked).some(fits),
  );
  const own = lineage.find(fits);
  let fault: Fault = { kind: 'false-answer', detail: 'the member never gave this answer' };
  if (source) {
    const excuse = subject.kind === 'directory' ? undefined : 'without-wal';
    fault = { kind: 'other-history', detail: `the answer is that of ${source.label}`, excuse };
  } else if (own) {
    const kind = revision === undefined && timeMs === undefined ? 'lacks-served-write' : 'wrong-point';
    const reach = reachOf(subject, moment.committed);
    const isCleanEnd = revision === undefined && reach !== lineage[0] && own.serial >= (reach?.serial ?? 0);
    const detail = `the answer is that of entry ${own.index}, revision ${own.state.revision}`;
    fault = { kind, detail, excuse: isCleanEnd ? 'clean-end' : undefined };
  }
  if (fault.excuse) return fault;
  for (const input of [subject, ...backups].filter((other) => !showsCut(other)))
    if (await hasSilentDamage({ folder, inputs: [input] })) return { ...fault, excuse: 'unprotected-bytes' };
  return fault;
}
