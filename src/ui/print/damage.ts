/** Prints findings to stderr while a command prints the readable data. */
import { withCommas } from '../../base/text/humanize.ts';
import { render } from '../../base/text/render.ts';
import { argument, sh, type ShellText } from '../../base/text/shell.ts';
import { countsAsDamage } from '../../check/outcome.ts';
import { affectedBy, describeWhere, type ErrorCode, type Finding, type FindingSink } from '../../errors.ts';
import type { ExitStatus } from '../exit.ts';
import { writeError } from '../output.ts';
import { step } from '../../base/text/step.ts';
import { hasLongName, shortNames } from './short-paths.ts';
import { hintLines, wrapped } from './text.ts';

/** Maximum number of notes printed for one code. Other findings are printed once. The rest are counted. */
const SHOWN_NOTES = 3;
/** The notes on the sources of what is shown. */
const SOURCE_NOTES: readonly ErrorCode[] = ['log.replay', 'mvcc.compacted'];

/** The findings on sound files whose content may not be that of the cluster. */
const DOUBTS: readonly ErrorCode[] = ['recover.doubt', 'recover.loss'];

/** Returns whether a finding is always printed. A reader names a key only if it shows that key. */
function isNeverFolded({ severity, code, where }: Finding): boolean {
  if (severity === 'note') return where.key !== undefined || SOURCE_NOTES.includes(code);
  return DOUBTS.includes(code);
}

function chooseLabel({ severity, code }: Finding): string {
  if (severity === 'note') return 'Note';
  if (DOUBTS.includes(code)) return 'Doubt';
  return affectedBy({ code }) === 'call' ? 'Skipped' : 'Damage';
}

export class DamageReport {
  readonly #shownCounts = new Map<string, number>();
  readonly #hiddenCounts = new Map<ErrorCode, number>();
  /** The files with long names that a printed finding has named. */
  readonly #namedFiles = new Set<string>();
  #damageCount = 0;
  /** Number of those findings that only name an encoding that is not supported. */
  #unsupportedCount = 0;
  /** Number of those that are only doubts, and need no hint. */
  #doubtCount = 0;
  /** False if all that was skipped is sound, like an encrypted object. */
  #hasDamagedFile = false;
  /** Whether the SHA-256 shows a change, which can lie in any value. */
  #hasChangedByte = false;
  readonly #inputFlags: ShellText;
  readonly #nameInput: (operand: string) => string;

  /** `nameInput` returns the file that was read for an operand, such as the newest backup of a folder. */
  constructor({ inputFlags }: { inputFlags: ShellText }, nameInput = (operand: string): string => operand) {
    this.#inputFlags = inputFlags;
    this.#nameInput = nameInput;
  }

  /** Prints a finding. Notes are printed too, but do not count as damage. */
  readonly sink: FindingSink = (finding) => {
    const { severity, code } = finding;
    if (countsAsDamage({ severity })) this.#damageCount++;
    if (DOUBTS.includes(code)) this.#doubtCount++;
    if (code === 'kube.unsupported') this.#unsupportedCount++;
    this.#hasDamagedFile ||= severity !== 'note' && affectedBy(finding) !== 'call';
    this.#hasChangedByte ||= code === 'backup.digest';
    // A note must not hide damage that has the same code.
    const [group, shownMax] = severity === 'note' ? [`note ${code}`, SHOWN_NOTES] : [code, 1];
    const shownCount = this.#shownCounts.get(group) ?? 0;
    if (shownCount >= shownMax && !isNeverFolded(finding))
      return void this.#hiddenCounts.set(code, (this.#hiddenCounts.get(code) ?? 0) + 1);
    this.#shownCounts.set(group, shownCount + 1);
    writeError(wrapped('', `${chooseLabel(finding)}: ${code}: ${this.#place(finding)}`, 2));
  };

  /** Returns the message with its location. A long file name is whole only where it is first named. */
  #place({ message, where }: Finding): string {
    const text = render(`${message} [${describeWhere(where)}]`, { names: shortNames([...this.#namedFiles]) });
    if (where.file === undefined) return text;
    // Another input can have a file with the same short name, such as `member/snap/db`.
    if (hasLongName(where.file)) this.#namedFiles.add(where.file);
    const end = text.indexOf(where.file) + where.file.length;
    return text.slice(0, end) + render(text.slice(end), { names: shortNames([where.file]) });
  }

  /** Returns the sentence for an empty list. After damage, the list may not be empty in the file. */
  describeNone(noun: string, path: string): string {
    return `${this.#damageCount === 0 ? 'found' : 'could read'} no ${noun} in ${this.#nameInput(path)}`;
  }

  /**
   * Prints the closing hint and returns the command's outcome. The hint suggests running the command `check` on the
   * inputs. If `check` is empty, no command is suggested.
   */
  finish(paths: string | readonly string[], check: ShellText = sh`verify`): ExitStatus {
    for (const [code, count] of this.#hiddenCounts) writeError(`and ${withCommas(count)} more of ${code}\n`);
    if (this.#damageCount === 0) return 'good';
    if (this.#damageCount === this.#doubtCount) return 'damage';
    const shown = `only the readable data was shown${this.#hasChangedByte ? ', and it may be wrong' : ''}`;
    const command = sh`etcdkit ${check} ${[paths].flat().map(this.#nameInput).map(argument)}${this.#inputFlags}`;
    const canCheck = check !== '' && this.#hasDamagedFile;
    writeError(hintLines(canCheck ? step(`${shown}; to see all damage`, command) : shown));
    return this.#unsupportedCount === this.#damageCount ? 'unsupported' : 'damage';
  }
}
