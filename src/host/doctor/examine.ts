/** Finds the members of this host and diagnoses their facts, or replays recorded ones. */
import { plural } from '../../base/text/humanize.ts';
import { ToolError, UsageError } from '../../errors.ts';
import { diagnose, type Diagnosis } from './diagnosis.ts';
import { gatherFacts, type GatherOptions } from './gather.ts';
import { parseFacts } from './saved-facts.ts';
import {
  assertDataReachable,
  findHost,
  findMembers,
  type HostOptions,
  isBareHost,
  openRoot,
} from '../find.ts';
import { type ClientFiles, type Host, selectorOf } from '../host.ts';
import { NEW_NODE_HINT } from '../new-node.ts';
import type { Context } from '../../context.ts';
import { parseUrls } from '../../format/urls.ts';
import { flagText } from '../../ui/flags.ts';
import { type ExamineOptions, readHostOptions } from '../options.ts';
import { hintSteps } from '../../base/text/step.ts';
import { readTextFile } from '../../base/fs/small-file.ts';

/** The longest delay of a timer. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;

export interface DiagnosisOptions extends HostOptions, Omit<GatherOptions, 'depth'> {
  /** The files of a client, for a host that has none which etcd accepts. */
  client?: ClientFiles | undefined;
}

/** Parses the options, and adds the variables. Throws `usage` for an invalid peer URL. */
export function readDiagnosisOptions(
  options: ExamineOptions & { compare?: boolean | undefined },
  defaultTimeoutMs: number,
  { environment }: Context,
): DiagnosisOptions {
  const { peer = [], compare = false, timeout = defaultTimeoutMs } = options;
  const { ETCDCTL_CERT: certFile, ETCDCTL_KEY: keyFile } = environment;
  return {
    ...readHostOptions(options, environment),
    peerUrls: parseUrls(peer, (message) => new UsageError('usage', `${flagText('peer')}: ${message}`)),
    isCompareAsked: compare,
    timeoutMs: Math.min(Math.ceil(timeout) || Infinity, TIMEOUT_MS_MAX),
    client: certFile && keyFile ? { certFile, keyFile, caFile: undefined } : undefined,
  };
}

/** Returns the etcd of the host, with the caller's client. Throws `host.` errors, and `io.` errors for hidden settings. */
export const findDiagnosedHost = (options: DiagnosisOptions): Host => prepareHost(findHost(options), options);

function prepareHost(host: Host, options: DiagnosisOptions): Host {
  assertDataReachable(host);
  if (host.root.isForeign && options.peerUrls.length > 0)
    throw new UsageError(
      'usage',
      `${host.root.path} holds the files of another machine, so no peer is asked`,
      {
        hint: 'run etcdkit doctor on the host of a running member',
      },
    );
  return options.client ? { ...host, clients: [...host.clients, options.client] } : host;
}

/** Diagnoses each member of the host, and returns the diagnosis of the one to repair first. */
export async function diagnoseHost(options: DiagnosisOptions, context: Context): Promise<Diagnosis> {
  const all: Diagnosis[] = [];
  for (const host of findMembersOrAdvise(options)) {
    const facts = await gatherFacts(prepareHost(host, options), { ...options, depth: 'content' }, context);
    all.push(diagnose(withoutSecrets(facts)));
  }
  const worst = all.toSorted((a, b) => urgencyOf(b) - urgencyOf(a))[0]!;
  if (all.length === 1) return worst;
  const installations = all.map((one) => ({ name: selectorOf(one.facts.host), state: stateOf(one) }));
  return { ...worst, facts: { ...worst.facts, installations } };
}

/** Like {@link findMembers}, but the error for a bare host has the first steps for a lost node. */
function findMembersOrAdvise(options: HostOptions): Host[] {
  try {
    return findMembers(options);
  } catch (error) {
    const isAbsent =
      error instanceof ToolError && error.code === 'host.none' && options.installation === undefined;
    if (!isAbsent || !isBareHost(openRoot(options.root))) throw error;
    throw new ToolError(error.code, error.message, { hint: [...hintSteps(error), ...NEW_NODE_HINT] });
  }
}

/** A member that is down comes first, because the others can fail for lack of it. */
function urgencyOf({ verdict, cause, warnings, facts }: Diagnosis): number {
  if (verdict === 'HEALTHY') return warnings.length > 0 ? 1 : 0;
  return (facts.isRunning ? 2 : 4) + (cause ? 1 : 0);
}

function stateOf({ verdict, cause, warnings }: Diagnosis): string {
  if (cause) return cause.summary;
  return warnings.length > 0 ? `${verdict}, with ${plural(warnings.length, 'warning')}` : verdict;
}

/** Diagnoses the facts in the output of `doctor --json`. Throws `usage` and `io.` errors. */
export function replayFacts(path: string): Diagnosis {
  return diagnose(parseFacts(readTextFile(path), path));
}

/** A template can put a key in the place of its path, as PEM or as base64 of that. A lost line break can add a token to a path. */
function withoutSecrets<T>(value: T): T {
  if (typeof value === 'string')
    return value
      .replaceAll(/((?:token|password)=)[^\s'"]+/gi, '$1***')
      .replaceAll(/\/\/[^\s/:@]*:[^\s/]+@/g, '//***@')
      .replace(
        /(?:-----BEGIN|LS0tLS1CRUdJT).*/s,
        '*** (a key or a certificate in the place of its path)',
      ) as T;
  if (Array.isArray(value)) return value.map(withoutSecrets) as T;
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, withoutSecrets(field)])) as T;
}
