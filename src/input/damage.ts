/** Rejects damaged archives for commands that need the whole input. */
import { pathArgument } from '../bytes/text/shell.ts';
import { CorruptError, type Finding } from '../errors.ts';

/** Throws the most severe finding. Notes are ignored. */
export function assertSound(damage: readonly Finding[], path: string): void {
  const worst =
    damage.find(({ severity }) => severity === 'fatal') ??
    damage.find(({ severity }) => severity === 'lossy');
  if (!worst) return;
  const { code, message, where, hint = `etcdkit snapshot verify ${pathArgument(path)}` } = worst;
  throw new CorruptError(code, message, { where, hint });
}
