/** Rejects damaged archives for commands that need the whole input. */
import { argument, sh } from '../base/text/shell.ts';
import { CorruptError, type Finding, UnsupportedError } from '../errors.ts';
import { hintSteps, step } from '../base/text/step.ts';

/** Throws the most severe finding, as `UnsupportedError` if it is about the format. Notes are ignored. */
export function assertSound(damage: readonly Finding[], path: string): void {
  const worst =
    damage.find(({ severity }) => severity === 'fatal') ??
    damage.find(({ severity }) => severity === 'lossy');
  if (!worst) return;
  const { code, message, where } = worst;
  const hint = worst.hint ? hintSteps(worst) : step('', sh`etcdkit verify ${argument(path)}`);
  throw new (worst.affects === 'format' ? UnsupportedError : CorruptError)(code, message, { where, hint });
}
