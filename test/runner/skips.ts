/** The reasons for which a test may be skipped. Any other skip fails the run. */
import { FULL_ONLY_REASON } from '../support/tier.ts';

type Condition = (env: NodeJS.ProcessEnv) => boolean;

const always: Condition = () => true;
const isRoot: Condition = () => process.getuid?.() === 0;
const outsideLinux: Condition = () => process.platform !== 'linux';

/** The start of each allowed reason, and the condition under which it is allowed. */
const ALLOWED: Readonly<Record<string, Condition>> = {
  [FULL_ONLY_REASON]: (env) => env['ETCDKIT_FULL'] !== '1',

  // Choices of the caller.
  'NOT COMPARED with': (env) => env['ETCDKIT_ORACLE'] === 'optional',
  'needs our own server': (env) => Boolean(env['ETCDKIT_SUBJECT']),
  'needs the bolt engine': (env) => env['ETCDKIT_BACKEND'] === 'level',
  'the golden files are being written': (env) => env['ETCDKIT_GOLDEN'] === 'write',

  // Properties of the host.
  'needs Linux': outsideLinux,
  'needs bash 4': outsideLinux,
  'needs root': (env) => !isRoot(env),
  'needs a user other than root': isRoot,
  'needs the right to mount': always,
  'needs two cores': always,
  'needs x64': always,
  'needs classic-level': always,
  'needs zlib-sync': always,
  'needs the program': always,
  'needs micromamba': always,
  'needs strace': always,
};

/** Reports whether a test that runs with this environment may be skipped for this reason. */
export function isSkipAllowed(reason: string, env: NodeJS.ProcessEnv): boolean {
  return Object.entries(ALLOWED).some(([start, isAllowed]) => reason.startsWith(start) && isAllowed(env));
}
