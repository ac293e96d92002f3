/**
 * Hands a restore over to k3s or RKE2. Their `--cluster-reset` also writes the CAs from the data to the disk and renames
 * the member, so a directory from another tool does not work there. It needs a plain backup and the token with which
 * that was made. It neither raises the revision nor changes the version, so the backup must have both already.
 */
import { createHash } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDirectory, nearestExisting, resolveLinks } from '../../../base/fs/directory.ts';
import { commit, type StagedDirectory, stagedList, stageWithin } from '../../../base/fs/staging.ts';
import { temporaryPath } from '../../../base/fs/temporary-name.ts';
import { argument, joinedOption, sh, type ShellPart } from '../../../base/text/shell.ts';
import { Pacer } from '../../../base/work/pacer.ts';
import { RefusedError } from '../../../errors.ts';
import { BoltFile } from '../../../format/bolt/file.ts';
import { MEMBER_DIRECTORY, WAL_DIRECTORY } from '../../../format/datadir.ts';
import {
  RANCHER_UNITS,
  rancherControl,
  rancherDataDirectory,
  type RancherKind,
  rancherServerDirectory,
  readRancherSetting,
  readRancherToken,
} from '../../../host/readers/rancher.ts';
import type { Root } from '../../../host/root.ts';
import { stopCommands } from '../../../host/service.ts';
import type { Context } from '../../../context.ts';
import { memberDatabasePath } from '../../../datadir/paths.ts';
import { hasMemberData, readMemberSummary } from '../../../datadir/summary.ts';
import { BoltView } from '../../../store/backend/bolt-view.ts';
import { type Database, openDatabase } from '../../../store/database.ts';
import { KeyDirectory } from '../../../store/mvcc/key-directory.ts';
import { boltSource } from '../../../store/rewrite.ts';
import { knownVersion, type Version } from '../../../store/versions.ts';
import { OutputFile } from '../../../output/file.ts';
import { writeBackup } from '../../../output/write-backup.ts';
import { step, type Step } from '../../../base/text/step.ts';
import { removeTree } from '../../../base/fs/remove-tree.ts';
import { BOOTSTRAP_PREFIX, TOKEN_HASH_DIGITS } from '../../../format/kube/registry.ts';
import type { RestoreRequest } from '../request.ts';
import type { RestoreResult } from '../result.ts';

/** The settings that decide the directory, the name and the peer URL of the member. */
const IDENTITY_SETTINGS = ['config', 'data-dir', 'node-name', 'node-ip', 'flannel-iface'] as const;

export interface HandoverOptions extends Omit<RestoreRequest, 'root'> {
  kind: RancherKind;
  root: Root;
  /** The directory that receives the backup. */
  folder: string;
  /** The version of the image of etcd, if the server has one. */
  imageVersion: Version | undefined;
}

/** The option with which the reset gets the token, and the steps that provide it. */
interface TokenPlan {
  flag: ShellPart;
  steps: Step[];
}

/**
 * Restores the input to a temporary member, and writes its database as a new backup. The result has that file, no
 * members, and the steps of the reset. Throws like `restoreSnapshot`, and `restore.token`. No output holds the token.
 */
export async function handOver(
  path: string,
  options: HandoverOptions,
  context: Context,
  restoreMember: (request: RestoreRequest) => Promise<RestoreResult>,
): Promise<RestoreResult> {
  const { kind, folder, dryRun = false } = options;
  const dataDir = temporaryPath(join(dryRun ? tmpdir() : nearestExisting(folder), `${kind}.etcd`));
  using _ = { [Symbol.dispose]: () => removeTree(context.disk, dataDir) };
  const restored = await restoreMember(temporaryOptions(dataDir, options));
  using database = openDatabase(memberDatabasePath(join(dataDir, MEMBER_DIRECTORY)));
  const token = planToken(path, await readTokenHashes(database, context), options, context);
  const backup = join(folder, `${kind}-restore-${restored.clusterId!.slice(0, 8)}.db`);
  const result = { ...restored, dryRun, output: backup, clusterId: null, token: null, steps: [] };
  if (dryRun) return result;

  using folders = stagedList<StagedDirectory>();
  if (!isDirectory(folder)) stageWithin(context.disk, folders, folder, undefined);
  await commit(folders);
  const content = { open: () => boltSource(new BoltFile(database.source)), inputBytes: restored.sizeBytes };
  const output = new OutputFile(backup, { inputs: [path] }, context);
  await output.write((staged) => writeBackup(content, staged, context));
  return { ...result, steps: planResetSteps(backup, token, options, context) };
}

/** Returns the options for the temporary member. The server's own data shows the revision to exceed, and the version. */
function temporaryOptions(dataDir: string, options: HandoverOptions): RestoreRequest {
  const { kind, root, imageVersion, bump = 'auto', oldDataDir = [] } = options;
  const current = root.resolve(`${rancherServerDirectory(root, kind)}/db/etcd`);
  const memberDir = join(current, MEMBER_DIRECTORY);
  const summary = readMemberSummary({ memberDir, walDir: join(memberDir, WAL_DIRECTORY) });
  return {
    ...options,
    root: root.path,
    target: { dataDir },
    initialCluster: undefined,
    learner: [],
    dryRun: false,
    isDatabaseOnly: true,
    bump,
    oldDataDir:
      bump === 'auto' && hasMemberData(summary) ? [...new Set([...oldDataDir, current])] : oldDataDir,
    versionMax: imageVersion ?? knownVersion(summary.schema?.clusterVersion ?? ''),
  };
}

async function readTokenHashes({ source }: Database, { disk, signal }: Context): Promise<string[]> {
  using keys = await KeyDirectory.read(new BoltView(source), { disk, pacer: new Pacer({ signal }) });
  const hashes: string[] = [];
  for (const { key } of keys.live()) {
    if (key.startsWith(BOOTSTRAP_PREFIX)) hashes.push(key.slice(BOOTSTRAP_PREFIX.length));
  }
  return hashes;
}

/** A server without data founds an empty cluster unless it joins, so each start depends on the command before it. */
function planResetSteps(
  backup: string,
  token: TokenPlan,
  { kind, root }: HandoverOptions,
  { environment }: Context,
): Step[] {
  const unit = argument(RANCHER_UNITS[kind]);
  const server = rancherServerDirectory(root, kind);
  const db = argument(root.isForeign ? `${server}/db` : root.resolve(`${server}/db`));
  const place = root.isForeign ? `the server that boots from ${root.path}` : 'this server';
  // The flags of the unit do not apply to a command in a shell, and the variables of that shell do.
  const unitFlags = IDENTITY_SETTINGS.map((name) => {
    if (name === 'data-dir' && environment[`${kind.toUpperCase()}_DATA_DIR`])
      return joinedOption(name, rancherDataDirectory(root, kind));
    const setting = readRancherSetting(root, kind, name);
    return setting?.isOfUnit ? joinedOption(name, setting.text) : '';
  });
  const joins = readRancherSetting(root, kind, 'server');
  const reset = sh`${argument(kind)} server --cluster-reset --cluster-reset-restore-path=${argument(resolveLinks(backup))} ${[sh`--etcd-s3=false`, unitFlags, token.flag]}`;
  const stop = stopCommands(rancherControl(root, kind)).reduce((all, next) => sh`${all} && ${next}`);
  const reload = sh`systemctl daemon-reload`;
  const check = sh`case $(etcdkit doctor --json --installation ${argument(kind)}) in *'"initialClusterState":"existing"'*) ;; *) echo 'not known to join: run etcdkit doctor, and check server, token and cluster-init' >&2; false ;; esac`;
  return [
    step('stop every server', [stop]),
    ...(joins
      ? [
          step(`remove the setting server here, or ${kind} refuses the reset`, [
            sh`vi ${argument(joins.source)}`,
          ]),
        ]
      : []),
    ...token.steps,
    step(`restore and start ${place}`, [sh`${reset} && ${reload} && systemctl start ${unit}`]),
    step('on each other server, set server to the URL of this one, set the token, and remove cluster-init'),
    step(
      'on each other server, check those settings, move the old data aside, and join; this needs etcdkit there',
      [sh`${reload} && ${check} && ${stop} && mv ${db} ${db}.old-$(date +%s) && systemctl start ${unit}`],
    ),
  ];
}

/**
 * Checks the token, and returns how the reset gets it. The service must have the right token too, because
 * it starts after the reset. The key of the bootstrap data is named after the hash of the token.
 */
function planToken(
  path: string,
  hashes: readonly string[],
  { kind, root }: HandoverOptions,
  { environment }: Context,
): TokenPlan {
  if (hashes.length === 0)
    throw new RefusedError(
      'restore.token',
      `${path} is not a backup of ${kind}: it has no key ${BOOTSTRAP_PREFIX}…`,
      { hint: 'for a directory to inspect, pass --data-dir' },
    );
  const fits = (token = ''): boolean => {
    const password = token.trim().replace(/^K10[\da-f]*::[^:]*:/, '');
    return hashes.includes(createHash('sha256').update(password).digest('hex').slice(0, TOKEN_HASH_DIGITS));
  };
  const variable = `${kind.toUpperCase()}_TOKEN`;
  const file = `${rancherServerDirectory(root, kind)}/token`;
  const configured = readRancherToken(root, kind);
  const exported = { source: variable, text: environment[variable] };
  const inShell = exported.text?.trim() ? exported : { source: root.resolve(file), text: root.read(file) };
  const { source, text } = configured ?? inShell;
  if (!fits(text)) {
    const problem = text?.trim()
      ? `the token in ${source} does not fit ${path}, so ${kind} could not decrypt its certificates`
      : `this host has no token in ${source}, and the backup is useless without it`;
    const place = configured ? `replace the one in ${source} with it` : `export it as ${variable}`;
    throw new RefusedError('restore.token', problem, {
      hint: `get the token of the cluster that made the backup, and ${place}`,
    });
  }
  const isMissing = configured?.isOfUnit === true && !fits(inShell.text);
  const enter = step(`enter the token from ${source}, which applies only to the unit`, [
    sh`read -rs ${argument(variable)}`,
  ]);
  // sudo drops the variable, but keeps a flag.
  const needsFlag = isMissing || (inShell === exported && configured?.isOfUnit !== false);
  return {
    flag: needsFlag ? sh`--token="$${argument(variable)}"` : '',
    steps: isMissing ? [enter] : [],
  };
}
