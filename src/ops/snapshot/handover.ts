/**
 * Hands a restore over to k3s or RKE2. Their `--cluster-reset` also writes the CAs from the data to the disk and renames
 * the member, so a directory from another tool does not work there. It needs the token with which the backup was made.
 */
import { createHash } from 'node:crypto';
import { basename, resolve } from 'node:path';
import { isFile, isThere, realPathOf } from '../../bytes/disk/directory.ts';
import {
  argument,
  joinedOption,
  option,
  sh,
  type ShellPart,
  type ShellText,
} from '../../bytes/text/shell.ts';
import { Pacer } from '../../bytes/work/pacer.ts';
import { recoverCommand } from '../../check/advice.ts';
import { countsAsDamage } from '../../check/outcome.ts';
import { CorruptError, type HintStep, RefusedError, ToolError } from '../../errors.ts';
import {
  RANCHER_UNITS,
  type RancherKind,
  rancherServerDirectory,
  readRancherSetting,
  readRancherToken,
} from '../../host/readers/rancher.ts';
import type { Root } from '../../host/root.ts';
import type { Context } from '../../input/context.ts';
import { openInput } from '../../input/input.ts';
import { recognise } from '../../member/paths.ts';
import { readOpenedState } from '../../state/state.ts';
import { formatUntil } from '../../state/until-text.ts';
import { KeyDirectory } from '../../store/mvcc/key-directory.ts';
import { knownVersion, type Version } from '../../store/versions.ts';
import type { RestoreOptions } from './restore.ts';
import { isTooOld } from './restore/next-steps.ts';
import { verifyOpened } from './verify.ts';

const BOOTSTRAP_PREFIX = '/bootstrap/';
const HASH_DIGITS = 12;
/** The settings that decide the directory, the name and the peer URL of the member. */
const IDENTITY_SETTINGS = ['config', 'data-dir', 'node-name', 'node-ip', 'flannel-iface'] as const;

export interface HandoverOptions extends Pick<
  RestoreOptions,
  'until' | 'keepsTail' | 'sourceWalDir' | 'isClusterIdIgnored'
> {
  kind: RancherKind;
  root: Root;
  /** The version for which the caller wants the data. */
  targetVersion: Version | undefined;
  /** The version that the server has started last, if its files show that. */
  hostVersion: Version | undefined;
  environment: Readonly<Record<string, string | undefined>>;
}

/** Returns the command that writes the state for which the caller has asked as a backup. */
function rescueCommand(path: string, options: HandoverOptions): ShellText {
  const { until, keepsTail, sourceWalDir, isClusterIdIgnored } = options;
  return sh`${[recoverCommand(path, sourceWalDir), until ? option('until', formatUntil(until)) : '', keepsTail ? sh`--keep-tail` : '', isClusterIdIgnored ? sh`--ignore-cluster-id` : '']} -o rescued.db`;
}

/**
 * Verifies the backup and checks the token against it. Returns `restore.handover`, whose steps restore the cluster. Throws
 * `restore.token`, and the damage of the backup. No error holds the token.
 */
export async function planHandover(
  path: string,
  options: HandoverOptions,
  context: Context,
): Promise<RefusedError> {
  const { kind, root } = options;
  using input = await openInput(path, {}, context);
  const recover = rescueCommand(path, options);
  // A mistyped path is not a directory that needs a recovery.
  if (!input.isDirectory && !input.isFile) recognise(input.path, input);
  const report = input.isFile ? await input.withDisplayPaths(verifyOpened(input)) : undefined;
  const damage = report?.findings.find(countsAsDamage);
  if (damage)
    throw new (report!.verdict === 'DAMAGED' ? CorruptError : ToolError)(damage.code, damage.message, {
      hint: recover,
    });
  // Some releases of k3s cannot restore their own .zip (k3s-io/k3s#14526).
  const plainPath = input.isUnpacked ? resolve(`unpacked-${basename(path)}.db`) : path;
  const canUnpack = input.isUnpacked && !isThere(plainPath);
  const unpack = sh`${recoverCommand(path, undefined)} -o ${argument(plainPath)}`;
  const isReadable = report?.kind === 'backup' && isFile(path) && (!input.isUnpacked || canUnpack);
  if (!isReadable || options.until) {
    return new RefusedError('restore.handover', `${kind} restores its etcd itself, from a plain backup`, {
      steps: [{ text: 'write one first, and then restore rescued.db', command: recover }],
    });
  }
  const version = knownVersion(report.facts.storageVersion ?? report.facts.clusterVersion ?? '');
  const conversion = version && planConversion(path, version, options);
  if (conversion) return conversion;
  const hashes = await readOpenedState(input, { report: () => {} }, async ({ rows }) => {
    using keys = await KeyDirectory.read(rows, {
      disk: context.disk,
      pacer: new Pacer({ signal: context.signal }),
    });
    const found: string[] = [];
    for (const { key } of keys.live()) {
      const name = Buffer.from(key).toString('latin1');
      if (name.startsWith(BOOTSTRAP_PREFIX)) found.push(name.slice(BOOTSTRAP_PREFIX.length));
    }
    return found;
  });
  const { source, flag, steps: tokenSteps } = planToken(path, hashes, options);
  const unit = argument(RANCHER_UNITS[kind]);
  const server = rancherServerDirectory(root, kind);
  const directory = argument(root.isForeign ? `${server}/db` : root.resolve(`${server}/db`));
  const place = root.isForeign ? `the server that boots from ${root.path}` : 'this server';
  // The flags of the unit do not apply to a command in a shell.
  const unitFlags = IDENTITY_SETTINGS.map((name) => {
    const setting = readRancherSetting(root, kind, name);
    return setting?.isOfUnit ? joinedOption(name, setting.text) : '';
  });
  const joins = readRancherSetting(root, kind, 'server');
  const reset = sh`${argument(kind)} server --cluster-reset --cluster-reset-restore-path=${argument(realPathOf(plainPath))} ${[sh`--etcd-s3=false`, unitFlags]}${flag}`;
  // Stopping the unit of RKE2 leaves its etcd running.
  const stopPods = kind === 'rke2' ? sh` && rke2-killall.sh` : '';
  return new RefusedError(
    'restore.handover',
    `nothing was restored: ${kind} must do that itself. ${path} is a good backup${version ? ` of etcd ${version}` : ''}, and fits the token in ${source}`,
    {
      steps: [
        ...(joins
          ? [
              {
                text: `remove the setting server here, or ${kind} refuses the reset`,
                command: sh`vi ${argument(joins.source)}`,
              },
            ]
          : []),
        ...tokenSteps,
        ...(canUnpack ? [{ text: 'unpack the backup', command: unpack }] : []),
        { text: 'stop every server', command: sh`systemctl stop ${unit}${stopPods}` },
        { text: `restore on ${place}`, command: reset },
        { text: `start ${place}`, command: sh`systemctl start ${unit}` },
        {
          text: 'on each other server, which needs the token in its settings, and the URL of this one as server',
          command: sh`mv ${directory} ${directory}.old-$(date +%s) && systemctl start ${unit}`,
        },
      ],
    },
  );
}

/** Returns the refusal of a backup that must be written for another version first. */
function planConversion(
  path: string,
  version: Version,
  { kind, targetVersion, hostVersion }: HandoverOptions,
): RefusedError | undefined {
  const wanted = targetVersion ?? (hostVersion && isTooOld(hostVersion, version) ? hostVersion : version);
  if (wanted === version) return undefined;
  const [directory, file] = [`for-${wanted}.etcd`, `for-${wanted}.db`];
  const reason = targetVersion
    ? `${kind} cannot change its version`
    : `this server has last run etcd ${wanted}`;
  return new RefusedError('restore.handover', `${path} is a backup of etcd ${version}, and ${reason}`, {
    steps: [
      {
        text: `write it for etcd ${wanted}`,
        command: sh`etcdkit restore ${argument(path)} --target-version ${argument(wanted)} --data-dir ${argument(directory)} > /dev/null`,
      },
      {
        text: 'make a backup of that',
        command: sh`${recoverCommand(directory, undefined)} -o ${argument(file)}`,
      },
      { text: 'show the remaining steps', command: sh`etcdkit restore ${argument(file)}` },
    ],
  });
}

/**
 * Checks the token, and returns its place and how the reset gets it. The service must have the right token too, because
 * it starts after the reset. The key of the bootstrap data is named after the hash of the token.
 */
function planToken(
  path: string,
  hashes: readonly string[],
  { kind, root, environment }: HandoverOptions,
): { source: string; flag: ShellPart; steps: HintStep[] } {
  if (hashes.length === 0)
    throw new RefusedError(
      'restore.token',
      `${path} is not a backup of ${kind}: it has no key ${BOOTSTRAP_PREFIX}…`,
      { hint: 'for a directory to inspect, pass --data-dir' },
    );
  const fits = (token = ''): boolean => {
    const password = token.trim().replace(/^K10[\da-f]*::[^:]*:/, '');
    return hashes.includes(createHash('sha256').update(password).digest('hex').slice(0, HASH_DIGITS));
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
  const enter = {
    text: `enter the token from ${source}, which applies only to the unit`,
    command: sh`read -rs ${argument(variable)}`,
  };
  // sudo drops the variable, but keeps a flag.
  const needsFlag = isMissing || (inShell === exported && configured?.isOfUnit !== false);
  return {
    source,
    flag: needsFlag ? sh` --token="$${argument(variable)}"` : '',
    steps: isMissing ? [enter] : [],
  };
}
