/** Prints findings to stderr while a command prints the readable data. */
import { escapeControls } from '../../bytes/text/go-text.ts';
import { pathArgument } from '../../bytes/text/shell.ts';
import { countsAsDamage } from '../../check/outcome.ts';
import { describeWhere, type FindingSink } from '../../errors.ts';
import type { ExitStatus } from '../exit.ts';
import { writeError } from '../output.ts';

/** Maximum number of findings printed. The rest are only counted. */
const SHOWN_FINDINGS = 50;

export class DamageReport {
  #count = 0;
  #damageCount = 0;

  /** Prints a finding. Notes are printed too, but do not count as damage. */
  readonly sink: FindingSink = ({ severity, code, message, where }) => {
    if (countsAsDamage({ severity })) this.#damageCount++;
    if (++this.#count > SHOWN_FINDINGS) return;
    const label = severity === 'note' ? 'Note' : 'Damage';
    const line = `${label}: ${code}: ${message} [${describeWhere(where)}]`;
    writeError(`${escapeControls(line)}\n`);
  };

  /**
   * Prints the closing hint and returns the command's outcome. The hint suggests running the command `check` on `path`.
   * If `check` is empty, no command is suggested.
   */
  finish(path: string, check = 'snapshot verify'): ExitStatus {
    const rest = this.#count - SHOWN_FINDINGS;
    if (rest > 0) writeError(`Damage: and ${rest} more\n`);
    if (this.#damageCount === 0) return 'good';
    writeError(
      `  hint: only the readable data was shown${check === '' ? '' : `; etcdkit ${check} ${pathArgument(path)}`}\n`,
    );
    return 'damage';
  }
}
