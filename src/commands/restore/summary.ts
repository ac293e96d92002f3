/** Describes a finished restore by its plan and its database. */
import { spaceNeeds, locateWalDir } from '../../output/member-target.ts';
import { TRAITS } from '../../store/versions.ts';
import { hasOwnDefaults, isWholeCluster, takesMembers } from './cluster.ts';
import type { DatabaseResult } from './write/database.ts';
import { isRescue } from './describe-source.ts';
import { listIncludedPaths } from './write/included.ts';
import type { RestorePlan } from './plan.ts';
import type { RestoreRequest } from './request.ts';
import { makeResult, type RestoreResult } from './result.ts';

export function summarizeRestore(
  plan: RestorePlan,
  result: DatabaseResult,
  options: RestoreRequest,
  began: number,
): RestoreResult {
  const { source, locals, cluster, targetVersion, bump } = plan;
  const { path, facts } = source;
  const isOneOfSeveral = !options.isCompatible && !isWholeCluster(options);
  return makeResult({
    path,
    dryRun: options.dryRun ?? false,
    clusterId: cluster.id,
    members: (options.isDatabaseOnly ? [] : cluster.members).map(({ id, name, peerUrls, isLearner }) => {
      const target = locals.find((local) => local.member.id === id)?.target;
      const paths = target ? { dataDir: target.dataDir, walDir: locateWalDir(target) } : {};
      return { id, name, peerUrls, isLearner, ...paths };
    }),
    snapshot: facts,
    token: plan.token,
    oldMembers: options.isDatabaseOnly ? [] : plan.oldMembers,
    omittedUrls: (options.isDatabaseOnly ? [] : plan.unstarted)
      .flatMap(({ peerUrls }) => peerUrls)
      .filter((url) => cluster.members.every(({ peerUrls }) => !peerUrls.includes(url))),
    leftOut: plan.leftOut,
    isRescue: isRescue(source, options),
    services: options.services,
    isCompatible: options.isCompatible ?? false,
    choices: {
      isAllMembers: 'allMembers' in options.target,
      isTokenRandom: options.initialClusterToken === undefined && hasOwnDefaults(options),
      isRaised: plan.isRaised,
      lacksToken: isOneOfSeveral && options.initialClusterToken === undefined,
      isBumpFixed:
        bump !== undefined && (isOneOfSeveral || typeof options.bump === 'number') && !options.isCompatible,
      hasUnconfirmedMembers:
        takesMembers(options) &&
        !source.members &&
        (!TRAITS[facts.version].keepsBucketsCurrent || facts.state.confState === undefined) &&
        cluster.members.length > 1,
      isDirectoryPerHost: isOneOfSeveral && source.directory !== undefined,
    },
    targetVersion,
    clusterVersion: plan.edits.clusterVersion,
    bump,
    sizeBeforeBytes: source.sizeBytes ?? result.sizeBytes,
    result,
    digest: source.digest,
    layout: result.layout,
    includedPaths: options.included ? listIncludedPaths(options.included) : [],
    space: options.dryRun ? spaceNeeds(locals, result.sizeBytes) : [],
    tookMs: Math.round(performance.now() - began),
  });
}
