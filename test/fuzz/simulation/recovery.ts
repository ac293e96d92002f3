/** Runs `recover` on simulated inputs, as a black box. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ToolError } from '../../../src/errors.ts';
import { plainContext } from '../../../src/context.ts';
import type { RecoverReport } from '../../../src/recovery/recover-summary.ts';
import { recover } from '../../../src/recovery/recover.ts';
import { readLost } from '../../support/recovery-truth.ts';
import { UNSYNCED_DISK } from '../../support/simulated-member.ts';
import type { TryOptions } from './draw.ts';
import { describeInput, fingerprintsIn, type Input, writeInput } from './files.ts';
import { type State, stateOf, viewOf } from './state.ts';

export interface Result {
  verdict: RecoverReport['verdict'];
  report: RecoverReport;
  bytes: Buffer;
  state: State;
  /** Returns whether the list of losses names a key. */
  names(key: string): boolean;
}

export interface Recovery {
  folder: string;
  inputs: readonly Input[];
  paths: readonly string[];
  options: TryOptions;
  /** Undefined if `recover` has thrown `error`. */
  result?: Result;
  error?: unknown;
  hasChangedInput: boolean;
}

/** Writes the inputs into the new `folder`, and recovers them. */
export async function runRecovery(
  folder: string,
  inputs: readonly Input[],
  options: TryOptions,
): Promise<Recovery> {
  const inputFolder = join(folder, 'in');
  const paths = inputs.map(({ kind }, i) => join(inputFolder, kind === 'directory' ? `${i}` : `${i}.db`));
  for (const [i, input] of inputs.entries()) writeInput(paths[i]!, input);
  const before = fingerprintsIn(inputFolder);
  const [output, lost] = [join(folder, 'result.db'), join(folder, 'lost.jsonl')];
  const { isReversed, keepsTail, until } = options;
  const outcome = await recover(
    isReversed ? paths.toReversed() : paths,
    { keepTail: keepsTail, until, output, lost },
    plainContext({ disk: UNSYNCED_DISK }),
  ).then(
    (report) => ({ result: readResult(report, { output, lost }) }),
    (error: unknown) => ({ error }),
  );
  return {
    folder,
    inputs,
    paths,
    options,
    ...outcome,
    hasChangedInput: fingerprintsIn(inputFolder) !== before,
  };
}

function readResult(report: RecoverReport, files: { output: string; lost: string }): Result {
  const bytes = readFileSync(files.output);
  const lines = readLost(files.lost);
  const names = (name: string): boolean =>
    lines.some(({ key, rangeEnd }) =>
      rangeEnd === undefined ? key === name : key! <= name && (rangeEnd === '\0' || name < rangeEnd),
    );
  return { verdict: report.verdict, report, bytes, state: stateOf(viewOf(bytes)), names };
}

/** Returns the verdict, or the code of the error. */
export function outcomeOf({ result, error }: Recovery): string {
  return result?.verdict ?? (error instanceof ToolError ? error.code : 'crash');
}

export function describeRecovery(recovery: Recovery): string {
  const { folder, inputs, options, result, error } = recovery;
  const lines = [
    `${folder} ${JSON.stringify(options)}`,
    ...inputs.map((one, i) => `${i}: ${describeInput(one)}`),
  ];
  lines.push(`=> ${outcomeOf(recovery)}`);
  if (!result) lines.push(error instanceof ToolError ? error.message : String((error as Error).stack));
  else {
    const { base, revision, replay, losses, affected, warnings } = result.report;
    const text = (value: unknown): string =>
      JSON.stringify(value, (_name, field: unknown) => (typeof field === 'bigint' ? `${field}` : field));
    lines.push(
      `revision ${revision}, ${result.state.keys.size} keys, base ${text(base)}, replay ${text(replay)}`,
      ...losses.map((loss) => `loss ${text(loss)}`),
      ...affected.map(({ doubt, count }) => `affected ${doubt}: ${count}`),
      ...warnings.map((warning) => `warning ${warning}`),
    );
  }
  return lines.join('\n  ').replaceAll(`${folder}/in/`, '');
}
