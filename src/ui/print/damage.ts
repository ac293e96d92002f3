/** Prints findings to stderr while a command prints the readable data. */
import { withCommas } from '../../base/text/humanize.ts';
import { argument, sh, type ShellText } from '../../base/text/shell.ts';
import { countsAsDamage } from '../../check/outcome.ts';
import { affectedBy, describeWhere, type ErrorCode, type FindingSink } from '../../errors.ts';
import type { ExitStatus } from '../exit.ts';
import { writeError } from '../output.ts';
import { hintLines, wrapped } from './text.ts';

/** Maximum number of notes printed for one code. Other findings are printed once. The rest are counted. */
const SHOWN_NOTES = 3;

export class DamageReport {
  readonly #shownCounts = new Map<ErrorCode, number>();
  readonly #hiddenCounts = new Map<ErrorCode, number>();
  #damageCount = 0;
  /** False if all that was skipped is sound, like an encrypted object. */
  #hasDamagedFile = false;

  /** Prints a finding. Notes are printed too, but do not count as damage. */
  readonly sink: FindingSink = (finding) => {
    const { severity, code, message, where } = finding;
    if (countsAsDamage({ severity })) this.#damageCount++;
    this.#hasDamagedFile ||= severity !== 'note' && affectedBy(finding) !== 'call';
    const isShown = (this.#shownCounts.get(code) ?? 0) < (severity === 'note' ? SHOWN_NOTES : 1);
    const counts = isShown ? this.#shownCounts : this.#hiddenCounts;
    counts.set(code, (counts.get(code) ?? 0) + 1);
    if (!isShown) return;
    const label = severity === 'note' ? 'Note' : affectedBy({ code }) === 'call' ? 'Skipped' : 'Damage';
    writeError(wrapped('', `${label}: ${code}: ${message} [${describeWhere(where)}]`, 2));
  };

  /** Returns the sentence for an empty list. After damage, the list may not be empty in the file. */
  describeNone(noun: string, path: string): string {
    return `${this.#damageCount === 0 ? 'found' : 'could read'} no ${noun} in ${path}`;
  }

  /**
   * Prints the closing hint and returns the command's outcome. The hint suggests running the command `check` on `path`.
   * If `check` is empty, no command is suggested.
   */
  finish(path: string, check: ShellText = sh`verify`): ExitStatus {
    for (const [code, count] of this.#hiddenCounts) writeError(`and ${withCommas(count)} more of ${code}\n`);
    if (this.#damageCount === 0) return 'good';
    const command =
      check === '' || !this.#hasDamagedFile
        ? ''
        : `; to see all damage: ${sh`etcdkit ${check} ${argument(path)}`}`;
    writeError(hintLines(`only the readable data was shown${command}`));
    return 'damage';
  }
}
