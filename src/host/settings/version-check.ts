/**
 * Checks a configuration file against another etcd version. etcd silently ignores unknown keys, and refuses to start
 * with a few values. Tested with etcd 3.5.35, 3.6.16 and 3.7.3.
 */
import type { ErrorCode, Finding, Severity } from '../../errors.ts';
import type { Version } from '../../store/versions.ts';
import { readConfigFile, type Setting } from './config-file.ts';
import { SERVE_FLAGS, type ServeFlag } from './flags.ts';
import { FLAG_RULES, gatesOf, isKnownTo, settingIn } from './known-flags.ts';

export interface ConfigVerdict {
  findings: Finding[];
  /** Quota in bytes, or undefined if the file does not set it. */
  quotaBytes: number | undefined;
  learnersMax: number | undefined;
}

type Settings = ReadonlyMap<ServeFlag, Setting>;

const CODE: ErrorCode = 'upgrade.setting';

/** Checks the file against version `to`. Throws `usage` if no etcd version could read it. */
export function judgeConfigFile(file: string, to: Version): ConfigVerdict {
  const { settings, unknown } = readConfigFile(file);
  const findings: Finding[] = [];
  const found = (severity: Severity, key: string, message: string, hint?: string): void => {
    const where = { file, field: key };
    findings.push({ code: CODE, severity, where, message, ...(hint ? { hint } : {}) });
  };
  for (const [name, { text }] of settings) {
    if (isKnownTo(to, name)) continue;
    const other = settingIn(to, name, text);
    if (asksForNothing(name, text))
      found('note', name, `${name} has no effect and is unknown to etcd ${to}: it can be removed`);
    else
      found(
        'lossy',
        name,
        `etcd ${to} does not know ${name} and ignores it`,
        other === undefined ? `remove ${name}; there is no replacement` : `write ${other} instead`,
      );
  }
  for (const key of unknown) found('note', key, `${key} is not a known etcd setting: ${to} may ignore it`);
  for (const refusal of refusalsOf(settings, to)) found('fatal', refusal.name, refusal.message, refusal.hint);
  const numberOf = (name: ServeFlag): number | undefined => {
    const text = isKnownTo(to, name) ? settings.get(name)?.text : undefined;
    return text === undefined ? undefined : Number(text);
  };
  return { findings, quotaBytes: numberOf('quota-backend-bytes'), learnersMax: numberOf('max-learners') };
}

/** Returns whether the key can be removed from the file without changing the server's behaviour. */
function asksForNothing(name: ServeFlag, text: string): boolean {
  const { treatment, kind } = SERVE_FLAGS[name];
  if (treatment.kind === 'refused') return treatment.harmless.includes(text);
  // TxnModeWriteWithSharedBuffer is the only legacy switch that is on by default.
  if (treatment.kind === 'gate') return text === String(treatment.of === 'TxnModeWriteWithSharedBuffer');
  return text === '' || (kind === 'boolean' && text === 'false');
}

interface Refusal {
  name: ServeFlag;
  message: string;
  hint: string;
}

function refusalsOf(settings: Settings, to: Version): Refusal[] {
  const refusals: Refusal[] = [];
  const gates = isKnownTo(to, 'feature-gates') ? gateNames(settings.get('feature-gates')) : [];
  for (const gate of gates) {
    if (gatesOf(to).includes(gate)) continue;
    const message = `etcd ${to} does not start with a feature gate that it does not know: ${gate}`;
    refusals.push({ name: 'feature-gates', message, hint: `remove ${gate} from feature-gates` });
  }
  for (const name of settings.keys()) {
    const { treatment } = SERVE_FLAGS[name];
    if (treatment.kind !== 'gate' || !gates.includes(treatment.of) || !isKnownTo(to, name)) continue;
    const message = `etcd ${to} does not start with both ${name} and the feature gate ${treatment.of}`;
    refusals.push({ name, message, hint: `take ${name} out` });
  }
  if (FLAG_RULES[to].requiresCompactionMode && settings.get('auto-compaction-mode')?.text === '') {
    const message = `etcd ${to} does not start with an empty auto-compaction-mode`;
    refusals.push({ name: 'auto-compaction-mode', message, hint: 'set it to periodic, the former default' });
  }
  const logger = settings.get('logger')?.text;
  if (logger !== undefined && logger !== 'zap') {
    const message = `etcd ${to} has no logger but zap, and does not start with ${JSON.stringify(logger)}`;
    refusals.push({ name: 'logger', message, hint: 'remove logger' });
  }
  return refusals;
}

function gateNames(setting: Setting | undefined): string[] {
  const parts = setting?.text.split(',') ?? [];
  return parts.map((part) => part.split('=')[0]!.trim()).filter((name) => name !== '');
}
