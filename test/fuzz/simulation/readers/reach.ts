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

/** Returns false if the WAL ends with entries of which the files cannot tell whether they were acknowledged. */
const isEndKnown = (input: Input): boolean => shownEnd(input) === input.last;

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
function holdsRevisions({ subject, folder, folderUse }: Question, first: number, last = first): boolean {
  if (last > shownEnd(subject).state.revision) return false;
  if (first >= subject.last.state.compactRevision) return true;
  const bases = folder.map(({ backup }) => backup.last).filter(({ state }) => state.compactRevision <= first);
  if (subject.kind === 'directory')
    return folderUse === 'backups' && [...bases, undefined].some((base) => isContinued(subject, base));
  return bases.some(
    (base) => last <= base.state.revision && (folderUse === 'operand' || shareRecord(base, subject.last)),
  );
}

/** Returns whether any input holds the changes of a revision, even if nothing ties that input to the subject. */
export function holdsChanges(question: Question, revision: number): boolean {
  const isIn = ({ state }: TrueEntry): boolean =>
    state.compactRevision < revision && revision <= state.revision;
  return (
    holdsRevisions(question, revision - 1, revision) ||
    question.folder.some(({ backup }) => isIn(backup.last))
  );
}

/** Returns false if a gap lies between a backup and the subject. A history shows such a backup, but nothing proves it. */
function isTied({ last: { state } }: Input, question: Question): boolean {
  const { kind, last } = question.subject;
  if (kind === 'directory') return holdsRevisions(question, state.compactRevision);
  return state.revision > last.state.compactRevision;
}

export function holdsAnswer(question: Question): boolean {
  const { reader, subject, revision, timeMs, folder, folderUse } = question;
  const showsBackups = reader === 'history' && folderUse === 'backups';
  if (showsBackups && !folder.every(({ backup }) => isTied(backup, question))) return false;
  if (revision !== undefined) return holdsRevisions(question, revision);
  return timeMs === undefined ? isEndKnown(subject) : holdsTime(question, timeMs);
}

function holdsTime(question: Question, timeMs: number): boolean {
  const { subject, folder, folderUse } = question;
  const end = shownEnd(subject);
  const [before, after] = [renewalBefore(end, timeMs), renewalAfter(end, timeMs)];
  // Between a backup and its restore, the cluster had states that the member knows nothing of.
  if (before?.history !== (after ?? end).history) return false;
  if (after) return holdsRevisions(question, before.state.revision, after.state.revision);
  if (!isEndKnown(subject) || before.state.revision < end.state.compactRevision) return false;
  // A later backup shows that the member has stopped, and that the cluster was not idle.
  if (subject.kind === 'directory') return folder.every(({ backup }) => backup.last.serial <= end.serial);
  const isNamed = folderUse === 'operand' && folder.some((file) => file.backup === subject && file.isNamed);
  return isNamed && timeMs <= subject.taken!.timeMs;
}
