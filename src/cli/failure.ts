/** The contract for failures, which holds for every command: one error for a bad input, and JSON where it was asked for. */
import { ToolError } from '../errors.ts';
import { namedWalDir } from '../ui/input-access.ts';
import type { CommandLine } from './argv.ts';
import { describeFailure } from '../ui/exit.ts';
import { hasWrittenOutput, withoutLogins, writeReport } from '../ui/output.ts';
import { encodeJson } from '../ui/print/json.ts';
import { type WhereJson, whereJson } from '../ui/report-entry.ts';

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

/** Returns the error to report for a command line that has failed with `error`. */
export async function explainFailure(
  error: unknown,
  line: CommandLine,
  fileCauses: Map<string, ToolError>,
): Promise<unknown> {
  const { command, given } = line;
  if (!command || !(error instanceof ToolError)) return error;
  const { explainInputError } = await import('../check/input-error.ts');
  const inputs = { operands: listInputs(line), walDir: namedWalDir(command.flags, given) };
  const explained = 'call' in command ? error : await explainInputError(error, inputs, { fileCauses });
  const mayBeFolder = explained instanceof ToolError && explained.code === 'kind.unknown';
  if (!command.operands.isOneBackup || !mayBeFolder) return explained;
  return await (await import('./backup-directory.ts')).withNewestBackup(explained, line);
}

function listInputs({ command, operands, given }: CommandLine): readonly string[] {
  const { isNotInput, areInputs, flags = [] } = command!.operands;
  if (isNotInput) return [];
  if (areInputs || command!.isComparison) return operands;
  const input = flags.includes('data-dir') ? given.get('data-dir') : operands[0];
  return input === undefined ? [] : [input];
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
