/** Runs `doctor` and its printed commands on a host of a site. */
import assert from 'node:assert/strict';
import type { Node } from './host-site.ts';

const EXIT_CODES: Record<string, number> = { HEALTHY: 0, UNDECIDED: 1, 'CAUSE FOUND': 3 };

interface Report {
  verdict: string;
  causes: string[];
  warnings: string[];
  lastError: string | null;
  text: string;
}

/** The default timeout is too short for a busy machine. */
export const doctorOf = (node: Node): string => `etcdkit doctor --root ${node.root} --timeout 15s`;

/** Returns the text of `doctor` without its warnings. */
export const printedOn = async (node: Node): Promise<string> =>
  (await node.shell(doctorOf(node))).stdout.split(/^WARNING/m)[0]!;

export async function examine(node: Node, variables?: Record<string, string>): Promise<Report> {
  const { code, stdout, output } = await node.shell(`${doctorOf(node)} --json`, variables);
  const [json] = [JSON.parse(stdout)].flat() as [
    Report & Record<'causes' | 'warnings', Array<{ id: string }>>,
  ];
  assert.equal(code, EXIT_CODES[json.verdict], output);
  assert.doesNotMatch(output, /PRIVATE KEY/);
  const idsOf = (list: ReadonlyArray<unknown>): string[] =>
    (list as Array<{ id: string }>).map(({ id }) => id);
  return { ...json, causes: idsOf(json.causes), warnings: idsOf(json.warnings), text: output };
}

/** The free space and the speed of the disk depend on the machine. */
export const ownWarnings = ({ warnings }: Report): string[] =>
  warnings.filter((id) => id !== 'low-disk' && id !== 'slow-disk');

export async function assertNoAlarm(node: Node, warnings: string[] = []): Promise<void> {
  const report = await examine(node);
  assert.deepEqual([report.verdict, ownWarnings(report)], ['HEALTHY', warnings], report.text);
}

/** Runs the indented lines of an output, and returns what they print. */
export async function runAsPrinted(node: Node, printed: string, indent = 5): Promise<string> {
  const commands = printed.match(new RegExp(`^ {${indent}}\\S.*`, 'gm')) ?? [];
  assert.ok(commands.length > 0, printed);
  const { code, output } = await node.shell(commands.join('\n'));
  assert.equal(code, 0, `${printed}\n${output}`);
  return output;
}

/** Returns the output with its conditional commands as ordinary ones. */
export const withConditionsMet = (printed: string): string => printed.replaceAll(/^( +)# /gm, '$1');
