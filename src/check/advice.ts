/** The next step after a check, as data and in words, and the commands that hints suggest. */
import { freeName } from '../base/fs/directory.ts';
import { argument, sh, type ShellText, withOperands } from '../base/text/shell.ts';
import { CorruptError } from '../errors.ts';
import { step, type Step, toSteps } from '../base/text/step.ts';

/** The next step that needs no recovery. */
export type AdvisedAction =
  | { kind: keyof typeof PLAIN_STEPS }
  | { kind: 'restore'; path: string; hasDigest: boolean }
  | {
      kind: 'defrag' | 'fetch-again' | 'convert' | 'check-all-layers' | 'check-member' | 'free-space';
      path: string;
    }
  /** The hint of the error that ended the check. */
  | { kind: 'hint'; hint: Step[] };

/** A run of `recover`, and the reason for it. */
export interface RecoverAdvice {
  reason: keyof typeof RECOVER_REASONS;
  /** The input: a path, or a placeholder for one. */
  path: string;
  walDir?: string | undefined;
  output: string;
}

/** The next step after a check. */
export interface Advice {
  /** Absent if `recover` is the only step. */
  step?: AdvisedAction;
  recover?: RecoverAdvice;
  /** Flags that each command needs to read the input, with a leading space. */
  inputFlags?: ShellText;
  /** Whether `member restore` works on this host. */
  canRestoreMember?: boolean;
}

const PLAIN_STEPS = {
  start: 'a server can start from it',
  'start-full': step(
    'a server can start from it; for the steps that free space, run on its host',
    sh`etcdkit doctor`,
  ),
  'restore-again': 'restore the same backup again, with etcdkit or with the etcdutl of its version',
  'do-not-start': 'do not start a server on it',
  'other-cluster': 'do not use it for the cluster that it was compared with',
  'replace-member': step(
    'do not start it; for the steps that replace this member, run on its host',
    sh`etcdkit doctor`,
  ),
  'check-directory': 'the WAL is intact; pass the data directory to check whether a server can start',
  'compare-members': step(
    'etcd found that its members differ; to find the wrong one',
    sh`etcdkit compare DIR DIR DIR`,
  ),
  'not-checked': 'its health is unknown: see the findings above',
  'verify-with-newer': 'verify it with a newer etcdkit; this one restores it only with --accept-loss',
  'other-backup': 'use another backup if you have one',
  'other-input': 'use another backup or another member',
  'save-running': step('etcd is writing to it; take a backup, and verify that', sh`etcdkit save backup.db`),
  'check-path': 'the path does not exist: check it',
};

/** The words before the `recover` command. */
const RECOVER_REASONS = {
  'after-step': 'then run',
  'other-files': 'to recover from other files',
  alternative: 'or write a new backup from it',
  'search-pages': 'to search this one for records',
  damage: 'to save what is left',
  'unpack-first': 'if you trust the file, unpack it with another tool, then run',
  freelist: 'only the freelist is damaged, which etcdkit defrag repairs in place; or write a backup',
  'only-member': 'to save what is left, and see what is lost',
  'replace-member': 'otherwise save what is left, and see what is lost',
};

/** Returns the advice in words and commands. */
export function adviceSteps(advice: Advice): Step[] {
  const { step: action, recover, inputFlags = sh`` } = advice;
  const steps = action ? describeAction(action, advice) : [];
  if (!recover) return steps;
  const { reason, path, walDir, output } = recover;
  const replace = step(
    'if the other members have a quorum, replace this one; for the steps, run on its host',
    sh`etcdkit doctor${inputFlags}`,
  );
  const command = sh`${recoverCommand(path, walDir)} -o ${argument(output)}${inputFlags}`;
  return [
    ...steps,
    ...(reason === 'replace-member' ? [replace] : []),
    step(RECOVER_REASONS[reason], command),
  ];
}

function describeAction(action: AdvisedAction, { inputFlags = sh``, canRestoreMember }: Advice): Step[] {
  if (action.kind === 'hint') return action.hint;
  if (!('path' in action)) return toSteps(PLAIN_STEPS[action.kind]);
  const file = argument(action.path);
  const restore = restoreCommand(action.path);
  const unsealed = sh`${restore} --skip-hash-check`;
  const steps: Record<typeof action.kind, [words: string, command: ShellText]> = {
    restore:
      action.kind === 'restore' && action.hasDigest
        ? ['to restore it', canRestoreMember ? memberRestoreCommand(action.path) : restore]
        : ['it has no SHA-256; to restore it', unsealed],
    defrag: [
      'only the freelist is damaged and no key is affected; repair it',
      sh`etcdkit defrag ${file} -o NEW`,
    ],
    'fetch-again': [
      'every key is present, but no SHA-256 confirms the values; fetch the file again, or run',
      unsealed,
    ],
    convert: [
      'all of it can be read; etcd starts from it once it is converted',
      sh`etcdkit convert ${file} --to bolt -o NEW`,
    ],
    'free-space': [
      'to drop the history and the alarm (if live keys fill the quota, add --delete-prefix)',
      sh`etcdkit edit ${file} --compact --disarm -o edited.db`,
    ],
    'check-member': ['the WAL beside it can hold later writes; to check both', sh`etcdkit verify ${file}`],
    'check-all-layers': ['no damage in the checked layers; to check all of them', sh`etcdkit verify ${file}`],
  };
  const [words, command] = steps[action.kind];
  return [step(words, sh`${command}${inputFlags}`)];
}

/** Returns a copy of the error with a hint that suggests running `verify` on `path`. */
export function withVerify(error: CorruptError, path: string, cause: unknown, walDir?: string): CorruptError {
  return new CorruptError(error.code, error.message, {
    ...(error.where ? { where: error.where } : {}),
    ...(error.upstream ? { upstream: error.upstream } : {}),
    hint: step('', verifyCommand(path, walDir)),
    ...(cause === error ? {} : { cause }),
  });
}

/** Adds the verify hint to a `CorruptError` that has no hint. Returns other errors unchanged. */
export function advised(error: unknown, path: string, walDir?: string): unknown {
  return error instanceof CorruptError && !error.hint ? withVerify(error, path, error.cause, walDir) : error;
}

/** Returns the hint for a backup whose SHA-256 does not match. */
export function digestHint(path: string): Step {
  return step(
    'if there is no intact copy, see what is still readable',
    sh`etcdkit recover ${argument(path)}`,
  );
}

/** Returns the command that restores a whole cluster to a new folder. Its revision will be above that of each `old` input. */
export function restoreCommand(path: string, old: readonly string[] = []): ShellText {
  const flags = old.map((directory) => sh`--old-data-dir ${argument(directory)}`);
  return sh`etcdkit restore ${argument(path)} --all-members ${[argument(freeName('out')), flags]}`;
}

/** Returns the command that makes this host the first member of a new cluster. Without a backup, it rescues the host's data. */
export function memberRestoreCommand(backup?: string, flags: readonly ShellText[] = []): ShellText {
  return sh`etcdkit ${[sh`member restore`, backup === undefined ? '' : argument(backup), flags]}`;
}

/** Returns the command that checks an input. */
export function verifyCommand(path: string, walDir: string | undefined): ShellText {
  return sh`etcdkit verify ${argument(path)}${walDir === undefined ? '' : sh` --wal-dir ${argument(walDir)}`}`;
}

/** Returns the command that prints the plan for an input. */
export function recoverCommand(path: string, walDir: string | undefined): ShellText {
  return sh`etcdkit recover ${argument(path)}${walDir === undefined ? '' : sh` --wal-dir ${argument(walDir)}`}`;
}

/** The step before a command that changes a cluster with users. */
export const LOGIN_ADVICE = 'export ETCDCTL_USER=root and ETCDCTL_PASSWORD';

/** Returns the words before such a command. */
export const withLogin = (text: string, hasUsers: boolean): string =>
  hasUsers ? `${text} (the cluster has users, so first ${LOGIN_ADVICE})` : text;

/** Returns the command for a backup that has only one prefix. */
export const restorePartCommand = (path: string, prefix: string): ShellText =>
  sh`etcdkit kv restore ${argument(path)} ${withOperands([prefix], sh`--prefix --dry-run --endpoints URL`)}`;

export const restorePartStep = (path: string, prefix: string): Step =>
  step('to preview the restore of these keys into a running cluster', restorePartCommand(path, prefix));
