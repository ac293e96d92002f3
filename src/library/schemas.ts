/**
 * Checks the arguments of a call, because JavaScript has no compiler that would. An option that is misspelled, or has
 * the wrong type, must not be ignored. A test keeps each table equal to the type of its options.
 */
import { LAYERS } from '../check/report.ts';
import { UsageError } from '../errors.ts';
import { assertOutputName } from '../ops/output-name.ts';

interface Rule {
  /** The accepted values, for a message. */
  what: string;
  accepts(value: unknown): boolean;
}

const ofType = (type: string, what: string): Rule => ({ what, accepts: (value) => typeof value === type });
const oneOf = (...words: readonly string[]): Rule => ({
  what: words.map((word) => `'${word}'`).join(' or '),
  accepts: (value) => words.includes(value as string),
});
const either = (...rules: Rule[]): Rule => ({
  what: rules.map(({ what }) => what).join(', or '),
  accepts: (value) => rules.some((rule) => rule.accepts(value)),
});
const listWith = (item: Rule, countMin: number): Rule => ({
  what: `a list with ${countMin > 0 ? `${countMin} or more of ` : ''}${item.what}`,
  accepts: (value) =>
    Array.isArray(value) && value.length >= countMin && value.every((one) => item.accepts(one)),
});

const TEXT = ofType('string', 'a text');
const SWITCH = ofType('boolean', 'true or false');
const INTEGER: Rule = { what: 'a whole number', accepts: Number.isSafeInteger };
const COUNT: Rule = {
  what: 'a whole number from 0',
  accepts: (value) => INTEGER.accepts(value) && Number(value) >= 0,
};
const DATE: Rule = {
  what: 'a Date',
  accepts: (value) => value instanceof Date && !Number.isNaN(value.getTime()),
};
const TEXTS = either(TEXT, listWith(TEXT, 0));
const DURATION = either(ofType('number', 'milliseconds'), TEXT);
const POINT = either(COUNT, TEXT, DATE);
/** A name such as `x.age` promises a format that these outputs do not have. */
const PLAIN_OUTPUT: Rule = {
  what: 'a path',
  accepts(value) {
    if (typeof value === 'string') assertOutputName(value, 'plain', 'this call');
    return typeof value === 'string';
  },
};
const LOGIN: Rule = {
  what: '{ user, password }',
  accepts: (value) => ['user', 'password'].every((name) => TEXT.accepts(Object(value)[name])),
};

const COMMON = { identity: TEXTS, timeout: DURATION };
const MEMBER = { ...COMMON, walDir: TEXT };
const AT_POINT = { rev: COUNT, until: POINT };
const DAMAGE = { onFinding: ofType('function', 'a function') };
const CONNECTION = {
  endpoints: TEXTS,
  cacert: TEXT,
  cert: TEXT,
  key: TEXT,
  insecureSkipTlsVerify: SWITCH,
  user: TEXT,
  password: TEXT,
  dialTimeout: DURATION,
};
const REPLAY = { ...COMMON, until: POINT, keepTail: SWITCH };
const LENIENCY = { acceptLoss: SWITCH, skipHashCheck: SWITCH };
const KUBE = {
  ...MEMBER,
  ...DAMAGE,
  kind: TEXT,
  namespace: TEXT,
  encryptionConfig: TEXT,
  registryPrefix: TEXT,
};
const OBJECTS = { ...KUBE, ...AT_POINT, name: TEXT, selector: TEXT };

export const SCHEMAS = {
  verifySnapshot: { ...MEMBER, ...CONNECTION, quick: SWITCH, layers: listWith(oneOf(...LAYERS), 1) },
  snapshotStatus: COMMON,
  hashKV: { ...COMMON, rev: COUNT },
  compareMembers: COMMON,
  checkUpgrade: { ...MEMBER, targetVersion: TEXT, quotaBackendBytes: INTEGER, maxLearners: COUNT },
  checkV2Store: MEMBER,
  diagnoseHost: { root: TEXT, installation: TEXT, peer: TEXTS, timeout: DURATION },
  restoreSnapshot: {
    ...REPLAY,
    ...LENIENCY,
    allMembers: PLAIN_OUTPUT,
    dataDir: PLAIN_OUTPUT,
    walDir: PLAIN_OUTPUT,
    name: TEXT,
    initialAdvertisePeerUrls: TEXT,
    initialCluster: TEXT,
    initialClusterToken: TEXT,
    learner: TEXTS,
    bumpRevision: either(COUNT, oneOf('auto')),
    oldDataDir: TEXTS,
    owner: TEXT,
    targetVersion: TEXT,
    sourceWalDir: TEXT,
    ignoreClusterId: SWITCH,
    dryRun: SWITCH,
  },
  recover: {
    ...REPLAY,
    walDir: TEXT,
    output: PLAIN_OUTPUT,
    lost: PLAIN_OUTPUT,
    exclude: TEXTS,
    newest: COUNT,
    ignoreClusterId: SWITCH,
  },
  saveSnapshot: {
    ...MEMBER,
    ...CONNECTION,
    output: TEXT,
    dataDir: TEXT,
    keepTail: SWITCH,
    acceptLoss: SWITCH,
  },
  takeBackup: { ...COMMON, ...CONNECTION, keep: COUNT, encryptTo: TEXTS },
  drill: {
    ...REPLAY,
    ...LENIENCY,
    targetVersion: TEXT,
    exclude: TEXTS,
    etcd: TEXT,
    output: PLAIN_OUTPUT,
    startTimeout: DURATION,
  },
  createBundle: { ...MEMBER, ...CONNECTION, output: TEXT, acceptLoss: SWITCH },
  defragment: { ...COMMON, output: PLAIN_OUTPUT, inPlace: SWITCH, dryRun: SWITCH },
  editDatabase: {
    ...MEMBER,
    output: TEXT,
    compact: either(COUNT, SWITCH),
    delete: TEXTS,
    deletePrefix: TEXTS,
    disarm: SWITCH,
    revokeLease: TEXTS,
    auth: oneOf('disable'),
    password: LOGIN,
    acceptLoss: SWITCH,
    dryRun: SWITCH,
  },
  migrate: { ...MEMBER, targetVersion: TEXT, fixClusterVersion: SWITCH, force: SWITCH, dryRun: SWITCH },
  convert: { ...MEMBER, to: oneOf('bolt', 'level'), output: PLAIN_OUTPUT },
  restoreKeys: {
    ...MEMBER,
    ...AT_POINT,
    ...CONNECTION,
    prefix: SWITCH,
    if: oneOf('absent', 'unchanged', 'any'),
    previewRev: COUNT,
    leases: oneOf('recreate', 'drop'),
    record: PLAIN_OUTPUT,
    dryRun: SWITCH,
  },
  getKeys: { ...MEMBER, ...AT_POINT, ...DAMAGE, prefix: SWITCH },
  listEvents: { ...MEMBER, ...DAMAGE, prefix: SWITCH, fromRev: COUNT, toRev: COUNT },
  diffStates: { ...COMMON, ...DAMAGE, under: TEXT, until: POINT, ignoreLease: SWITCH },
  getObjects: OBJECTS,
  listDeletions: { ...KUBE, since: either(TEXT, DATE) },
  extractObjects: { ...OBJECTS, output: PLAIN_OUTPUT, applyReady: SWITCH, deleted: SWITCH },
  measureSpace: {
    ...COMMON,
    ...DAMAGE,
    registryPrefix: TEXT,
    by: oneOf('prefix', 'kind', 'namespace', 'revisions'),
    depth: COUNT,
    top: COUNT,
    compactRev: COUNT,
  },
  writeHtmlReport: { ...MEMBER, depth: COUNT, registryPrefix: TEXT, output: TEXT, hideKeys: SWITCH },
};

const CONTEXT_FIELDS = ['signal', 'log', 'notice', 'progress'];

/** Throws `usage` for an operand that is not a text, and for an unknown or mistyped option or context. */
export function assertCall(
  name: keyof typeof SCHEMAS,
  operands: readonly unknown[],
  options: unknown,
  context: unknown,
): void {
  const wrong = (problem: string): UsageError => new UsageError('usage', `${name}: ${problem}`);
  if (!operands.every((one) => TEXT.accepts(one)))
    throw wrong('an input or a key is missing, or is not a text');
  if (typeof options !== 'object' || options === null) throw wrong('the options must be an object');
  const isContext =
    typeof context === 'object' &&
    context !== null &&
    !(context instanceof AbortSignal) &&
    Object.keys(context).every((field) => CONTEXT_FIELDS.includes(field));
  if (!isContext) throw wrong(`the context must be an object with some of ${CONTEXT_FIELDS.join(', ')}`);
  const schema: Record<string, Rule> = SCHEMAS[name];
  for (const [option, value] of Object.entries(options)) {
    const rule = Object.hasOwn(schema, option) ? schema[option] : undefined;
    if (!rule) throw wrong(`there is no option ${option}; it takes ${Object.keys(schema).join(', ')}`);
    if (value !== undefined && !rule.accepts(value)) throw wrong(`${option} takes ${rule.what}`);
  }
}

/** Returns one input or several as a list. An empty list becomes a missing input. */
export function operandsOf(inputs: unknown): unknown[] {
  return Array.isArray(inputs) && inputs.length > 0 ? inputs : [inputs];
}
