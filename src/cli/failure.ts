/** The contract for failures, which holds for every command: a hint for a folder of backups, and JSON where it was asked for. */
import { ToolError } from '../errors.ts';
import type { CommandLine } from './argv.ts';
import { describeFailure } from '../ui/exit.ts';
import { hasWrittenOutput, withoutLogins, writeReport } from '../ui/output.ts';
import { encodeJson } from '../ui/print/json.ts';
import { type WhereJson, whereJson } from '../ui/report-entry.ts';
import { hintSteps } from '../base/text/step.ts';

/** The JSON of a command that has failed. */
export type FailureJson = {
  /** The reason. */
  error: {
    /** A stable code, such as `io.not-found`. */
    code: string;
    /** The failure in words. The wording may change. */
    message: string;
    /** The location. Its fields are null if they are unknown. */
    where: WhereJson;
    /** The next step for the operator. */
    hint: string | null;
  };
};

/** Returns the error with a changed command line as its hint: for a compacted point, or for a folder of backups. */
export async function explainFailure(error: unknown, line: CommandLine): Promise<unknown> {
  const mayUseBackups = line.command?.flags['backups'] !== undefined && !line.given.has('backups');
  if (mayUseBackups && error instanceof ToolError && isCompactedPoint(error, line))
    return (await import('./backups-hint.ts')).withBackupsHint(error, line);
  const mayBeFolder = error instanceof ToolError && error.code === 'kind.unknown';
  if (!line.command?.operands.isOneBackup || !mayBeFolder) return error;
  return await (await import('./backup-directory.ts')).withNewestBackup(error, line);
}

/** The search for a time or a deletion suggests a command only if the input is compacted. */
function isCompactedPoint(error: ToolError, { given, operands }: CommandLine): boolean {
  const hasPoint =
    given.has('until') || given.has('rev') || operands.some((operand) => /@\d+$/.test(operand));
  const hasCommand = hintSteps(error).some(({ commands }) => commands.length > 0);
  return hasPoint && (error.code === 'mvcc.compacted' || (error.code === 'recover.until' && hasCommand));
}

/**
 * Prints `{"error":{…}}` if the command line asks for JSON. A document of `json` that has begun cannot take it, and
 * neither can an output file on stdout. stderr and the exit code then report the failure alone.
 */
export async function writeJsonFailure(error: unknown, { command, given }: CommandLine): Promise<void> {
  // As in kubectl, --output of `k8s get` names a format.
  const kubectlFormat = command?.flags['output']?.kind === 'choice' ? given.get('output') : undefined;
  const format = given.get('json') === 'true' ? 'json' : (given.get('write-out') ?? kubectlFormat);
  if (format !== 'jsonl' && (format !== 'json' || hasWrittenOutput())) return;
  const { detectOutputForm } = await import('../output/name.ts');
  const outputs = [...given].filter(([name]) => command?.flags[name]?.writes);
  if (outputs.some(([, value]) => detectOutputForm(value) === 'stdout')) return;
  const { code, message, where = {}, hint = null } = describeFailure(error);
  const failure: FailureJson = { error: { code, message, where: whereJson(where), hint } };
  writeReport(withoutLogins(`${encodeJson(failure)}\n`));
}
