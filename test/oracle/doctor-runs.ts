/** Runs `doctor` and its printed commands on a host of a site. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { diagnose } from '../../src/host/doctor/diagnosis.ts';
import { parseFacts } from '../../src/host/doctor/saved-facts.ts';
import type { DoctorResult } from '../../src/index.ts';
import { type Node, ROOT_LOGIN } from './host-site.ts';

const EXIT_CODES = { healthy: 0, undecided: 1, 'cause-found': 3 };
/** The default timeout is too short for a busy machine. */
const TIMEOUT = '--timeout 15s';

export type Report = DoctorResult & { json: string };

/** Returns the report, after it has checked that a replay of its facts gives the same steps. */
export async function examine(node: Node, flags = '', variables?: Record<string, string>): Promise<Report> {
  const { code, stdout, output } = await node.shell(
    `etcdkit doctor --root ${node.root} ${TIMEOUT} --json ${flags}`,
    variables,
  );
  const report = JSON.parse(stdout) as DoctorResult;
  assert.equal(code, EXIT_CODES[report.verdict], output);
  assert.doesNotMatch(output, /PRIVATE KEY/);
  assert.deepEqual(diagnose(parseFacts(stdout, 'the report')).steps, report.steps);
  return { ...report, json: stdout };
}

/** Saves the facts as a state for `test/host/doctor/states`, if `ETCDKIT_RECORD` names a directory. */
export function record(name: string, { facts }: Report, { site }: Node): void {
  const directory = process.env['ETCDKIT_RECORD'];
  const json = JSON.stringify({ facts }).replaceAll(site.folder, '/site');
  if (directory)
    writeFileSync(join(directory, `${name.replaceAll(/\W+/g, '-').toLowerCase()}.json`), `${json}\n`);
}

/** The free space, the speed of the disk and the number of elections depend on the machine. */
export const ownWarnings = ({ risks }: Report): string[] =>
  risks.map(({ id }) => id).filter((id) => !['low-disk', 'slow-disk', 'leader-changes'].includes(id));

export async function assertNoAlarm(node: Node, warnings: string[] = [], flags = ''): Promise<void> {
  const report = await examine(node, flags);
  assert.deepEqual([report.verdict, ownWarnings(report)], ['healthy', warnings], report.json);
}

export const runReplace = (
  node: Node,
  flags = '',
  variables?: Record<string, string>,
): ReturnType<Node['shell']> =>
  node.shell(`etcdkit member replace --root ${node.root} ${TIMEOUT} ${flags}`, variables);

/**
 * Runs the commands of the steps, apart from a further `doctor`. They get the answer yes, and more time. They get the login
 * only after a step has asked for it.
 */
export async function runSteps(node: Node, { steps, json }: Report): Promise<void> {
  let login = {};
  let scriptCount = 0;
  for (const { text, commands } of steps) {
    if (text.includes('export ETCDCTL_USER')) login = ROOT_LOGIN;
    const script = commands.join(' && ');
    if (/^(?:$|etcdkit doctor)/.test(script)) continue;
    const { code, output } = await node.shell(script.replace('member replace', `$& --yes ${TIMEOUT}`), login);
    assert.equal(code, 0, `${script}\n${output}`);
    scriptCount++;
  }
  assert.ok(scriptCount > 0, json);
}
