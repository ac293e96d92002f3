/** Builds the steps that send a request to the checked cluster. */
import { option, sh, type ShellText } from '../../base/text/shell.ts';
import { type Step, step } from '../../base/text/step.ts';
import { withLogin } from '../../check/advice.ts';
import { dataDirOf, type Host, selectorOf } from '../../host/host.ts';
import type { ConnectionOptions } from '../../ui/connection-flags.ts';
import { accessFlags } from './own-member.ts';

/** The ways to the cluster that the caller has given. */
export interface ClusterRoute {
  connection?: ConnectionOptions;
  /** The etcd of this host, if it uses the checked data. */
  host?: Host | undefined;
  /** Whether a path has selected that etcd, of which the host may have several. */
  isHostByPath?: boolean;
  /** Whether `ETCDCTL_ENDPOINTS` is set. */
  hasVariable?: boolean;
}

/** The facts about the cluster, from the files or the answers. */
export interface Addressee {
  isRunning: boolean;
  hasUsers: boolean;
  /** The client URLs of the voters, if the checked member is a learner. That rejects most requests. */
  voterUrls: readonly string[];
}

/** Returns a step whose command is `ctl` with these words. */
export type CtlStep = (text: string, words: ShellText) => Step;

/** Returns the flags that lead from this host to the cluster, or undefined if none are known. */
function findFlags(route: ClusterRoute, { isRunning, voterUrls }: Addressee): ShellText | undefined {
  const { connection, host, isHostByPath, hasVariable } = route;
  const given = { ...connection, root: undefined, installation: undefined };
  if (given.endpoints?.length) return accessFlags(given);
  // The variable may be meant for another cluster than that of a copy.
  if (!host || host.root.isForeign) return isRunning && hasVariable ? accessFlags(given) : undefined;
  const isSelected = isHostByPath || host.isSelected || host.kind === 'process';
  const root = host.root.path === '/' ? undefined : host.root.path;
  const installation = isSelected ? selectorOf({ ...host, dataDir: dataDirOf(host) }) : undefined;
  return sh` ${option('host')}${accessFlags({ ...given, root, installation, endpoints: [...voterUrls] })}`;
}

export function ctlSteps(route: ClusterRoute, addressee: Addressee): CtlStep {
  const flags = findFlags(route, addressee);
  return (text, words) =>
    step(
      withLogin(flags === undefined ? `${text}, on the host of a voter` : text, addressee.hasUsers),
      sh`etcdkit ctl${flags ?? sh` --host`} ${words}`,
    );
}
