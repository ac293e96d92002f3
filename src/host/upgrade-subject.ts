/** Finds the data and the settings that `upgrade check` is to judge. */
import { resolve } from 'node:path';
import { ToolError, UsageError } from '../errors.ts';
import type { Version } from '../store/versions.ts';
import { step } from '../base/text/step.ts';
import { sh } from '../base/text/shell.ts';
import { assertDataReachable, findHost, type HostOptions, hostUsing } from './find.ts';
import { settingsPlace, dataDirOf, type Host, isRancher, localPathIn, settingPath } from './host.ts';
import { readPodProgram } from './readers/static-pod.ts';
import { defaultRootPath, Root } from './root.ts';
import { readLaunch } from './settings/launch.ts';
import { type ConfigVerdict, judgeConfigFile, judgeSettings } from './settings/version-check.ts';

/** The keys that k3s and RKE2 write for their own version of etcd. `etcd-arg` cannot remove them. */
const RANCHER_KEYS = ['experimental-initial-corrupt-check', 'experimental-watch-progress-notify-interval'];
const RANCHER_FILE = '/server/db/etcd/config';

interface UpgradeQuestion extends HostOptions {
  /** A data directory or a file. Defaults to the data directory of the host. */
  path: string | undefined;
  /** A configuration file or a static pod. */
  configFile: string | undefined;
  to: Version;
}

export interface UpgradeSubject {
  path: string;
  walDir?: string | undefined;
  /** The file that defines the host's etcd, if its settings were used. */
  source?: string;
  /** The etcd of this host, if it uses that data. */
  host?: Host | undefined;
  /** Absent if the settings are unknown. */
  config?: ConfigVerdict;
}

/** Throws `usage` for an unusable file of settings. Without a path, it also throws like `findHost`. */
export function readUpgradeSubject(question: UpgradeQuestion): UpgradeSubject {
  const { configFile, to } = question;
  const root = new Root(question.root ?? defaultRootPath());
  const host =
    question.path === undefined
      ? findHost(question)
      : configFile === undefined
        ? hostUsing(question.path, root)
        : undefined;
  if (host) assertSettingsKnown(host);
  if (host) assertDataReachable(host);
  const data = {
    host,
    path: question.path ?? dataDirOf(host!),
    walDir: host && settingPath(host, 'wal-dir'),
  };
  if (configFile !== undefined) return { ...data, config: judgeFile(configFile, to, root) };
  return host && !host.dataOnlyHint
    ? {
        ...data,
        source: host.source,
        config: judgeHost(host, to),
      }
    : data;
}

/** Throws `host.none` unless the next start would use exactly the settings that were read. */
function assertSettingsKnown({ manifestFault: fault, configFaults = [], source }: Host): void {
  const [reason] =
    fault?.kind === 'doubled' ? [`the kubelet also loads ${fault.others.join(' and ')}`] : configFaults;
  if (reason === undefined && fault?.kind !== 'invalid' && fault?.kind !== 'missing') return;
  const message = reason
    ? `the settings in ${source} may not be those of the next start: ${reason}`
    : `cannot read the settings in ${source}`;
  throw new ToolError('host.none', message, { hint: step('', sh`etcdkit doctor`) });
}

/** A unit spreads its settings over several files. Each finding names the last one that has its setting. */
function judgeHost(host: Host, to: Version): ConfigVerdict {
  const { settings, source, service, root } = host;
  const verdict = judgeSettings(settings, to, source);
  if (isRancher(host)) return forRancher(verdict, settingsPlace(host));
  const files = settings.file ? [] : (service?.files ?? []);
  const findings = verdict.findings.map(({ where, ...finding }) => {
    const file = files.findLast(({ path }) => where.field && root.read(path)?.includes(where.field));
    return { ...finding, where: file ? { ...where, file: file.path } : where };
  });
  return { ...verdict, findings };
}

/** k3s and RKE2 write their file again at each start, so only a setting from `place` can be changed. */
function forRancher(verdict: ConfigVerdict, place: string): ConfigVerdict {
  const findings = verdict.findings
    .filter(({ where }) => !RANCHER_KEYS.includes(where.field ?? ''))
    .map((finding) => (finding.hint ? { ...finding, hint: `${finding.hint}, through ${place}` } : finding));
  return { ...verdict, findings };
}

function judgeFile(file: string, to: Version, root: Root): ConfigVerdict {
  if (resolve(file).endsWith(RANCHER_FILE)) return forRancher(judgeConfigFile(file, to), 'etcd-arg');
  const text = new Root().read(resolve(file)) ?? '';
  if (!/\b(?:apiVersion|containers)"?:/.test(text)) return judgeConfigFile(file, to);
  const program = readPodProgram(text, 'etcd', root);
  if (typeof program === 'string' || program.unresolved) {
    const reason = typeof program === 'string' ? program : `it ${program.unresolved}`;
    throw new UsageError('usage', `cannot read the static pod: ${reason}`, { where: { file } });
  }
  return judgeSettings(
    readLaunch(program.launch, (path) => localPathIn(program.view, path)),
    to,
    file,
  );
}
