/** Opens the state that the options of a reading function select. */
import type { Context } from '../context.ts';
import { throwDamage } from '../errors.ts';
import { type HistoryPart, readHistory } from '../state/history.ts';
import { readState, type State, type StateOptions } from '../state/state.ts';
import type { DamageOptions, RunOptions } from './options.ts';
import { assertPointFor, readUntil } from './until.ts';

/** The options of the functions that read keys. */
export interface KeyReadOptions extends RunOptions, DamageOptions {
  /** WAL directory, if it is outside the data directory. */
  walDir?: string | undefined;
}

/** The options that select an earlier state. `rev` and `until` exclude each other. */
export interface RevisionOptions {
  /** Revision to read at. 0 is the latest. */
  rev?: number | undefined;
  /** Point to read at: a revision, `index:N`, `before-delete:KEY` or a time. */
  until?: string | number | Date | undefined;
  /** A backup, a folder or an `s3://` prefix. A compacted point is rebuilt from it, and from the WAL of the input. */
  backups?: string | undefined;
}

/** The option of the functions that decode Kubernetes objects. */
export interface DecryptionOptions {
  /** The API server's EncryptionConfiguration file. Values that it has a key for are decrypted. */
  encryptionConfig?: string | undefined;
}

type InputOptions = KeyReadOptions & RevisionOptions & DecryptionOptions;

/** Opens the state and passes it to `read`. Throws like `readState`, and `usage` for an invalid point. */
export async function readInput<T>(
  path: string,
  { shown, ...options }: InputOptions & Pick<StateOptions, 'shown'>,
  context: Context,
  read: (state: State) => Promise<T>,
): Promise<T> {
  assertPointFor(options);
  return await readState(path, { ...toStateOptions(options, context), shown }, context, read);
}

/** Like {@link readInput}, for the parts of the history. `backups` needs no point here. */
export async function readInputHistory(
  path: string,
  {
    shown,
    fromRev,
    toRev,
    ...options
  }: InputOptions &
    Pick<StateOptions, 'shown'> & { fromRev?: number | undefined; toRev?: number | undefined },
  context: Context,
  read: (part: HistoryPart) => Promise<boolean>,
): Promise<void> {
  if (options.backups === '') assertPointFor(options);
  await readHistory(
    path,
    { ...toStateOptions(options, context), shown, firstRevision: fromRev, lastRevision: toRev },
    context,
    read,
  );
}

export function toStateOptions(options: InputOptions, { notice }: Context): StateOptions {
  const { rev, backups, walDir, encryptionConfig, onFinding = throwDamage } = options;
  return {
    revision: rev,
    until: readUntil(options, notice),
    backups,
    walDir,
    encryptionConfig,
    report: onFinding,
    takesNewest: true,
  };
}

/** The options of the functions that list members, alarms and metadata. */
export interface SchemaOptions extends KeyReadOptions {}
