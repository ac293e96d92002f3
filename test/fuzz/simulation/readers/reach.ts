/** Decides whether sound inputs of one history hold the answer to a question, so that a reader must give it. */
import { type Input, isIntact } from '../files.ts';
import { ancestorsOf, type TrueEntry } from '../state.ts';
import type { Question } from './question.ts';
import { isOfOneHistory, renewalAfter, renewalBefore } from './truth.ts';

export function isSound({ subject, folder }: Question): boolean {
  const backups = folder.map(({ backup }) => backup);
  return [subject, ...backups].every((input) => isIntact(input) && isOfOneHistory(input.last, subject.last));
}

/** Returns the last entry that the files show to be committed. */
const shownEnd = ({ last, commit = last.index }: Input): TrueEntry =>
  ancestorsOf(last).find(({ index }) => index <= commit)!;

/** Returns whether the WAL of a directory has every entry after `base`, or without one, since the empty store. */
function isContinued({ files, last }: Input, base: TrueEntry | undefined): boolean {
  const logged = new Set(files.flatMap(({ records = [] }) => records.map(({ entry }) => entry)));
  const lineage = ancestorsOf(last);
  const end = base ? lineage.indexOf(base) : lineage.length;
  return end >= 0 && lineage.slice(0, end).every((entry) => logged.has(entry));
}

/** Returns whether two states have a live record in common. */
const shareRecord = ({ state }: TrueEntry, other: TrueEntry): boolean =>
  state.keys.entries().some(([key, record]) => other.state.keys.get(key) === record);

/** Returns whether the inputs hold every revision from `first` to `last`, in one piece that is tied to the subject. */
export function holdsRevisions(
  { subject, folder, folderUse }: Question,
  first: number,
  last = first,
): boolean {
  if (last > shownEnd(subject).state.revision) return false;
  if (first >= subject.last.state.compactRevision) return true;
  const bases = folder.map(({ backup }) => backup.last).filter(({ state }) => state.compactRevision <= first);
  if (subject.kind === 'directory')
    return folderUse === 'backups' && [...bases, undefined].some((base) => isContinued(subject, base));
  return bases.some(
    (base) => last <= base.state.revision && (folderUse === 'operand' || shareRecord(base, subject.last)),
  );
}

export function holdsAnswer(question: Question): boolean {
  const { subject, revision, timeMs, folder, folderUse } = question;
  if (revision !== undefined) return holdsRevisions(question, revision);
  const end = shownEnd(subject);
  // The files cannot tell whether the entries after `end` were acknowledged.
  const isEndKnown = end === subject.last;
  if (timeMs === undefined) return isEndKnown;
  const [before, after] = [renewalBefore(end, timeMs), renewalAfter(end, timeMs)];
  if (!before) return false;
  if (after) return holdsRevisions(question, before.state.revision, after.state.revision);
  if (!isEndKnown || before.state.revision < end.state.compactRevision) return false;
  if (subject.kind === 'directory') return true;
  const isNamed = folderUse === 'operand' && folder.some((file) => file.backup === subject && file.isNamed);
  return isNamed && timeMs <= subject.taken!.timeMs;
}
