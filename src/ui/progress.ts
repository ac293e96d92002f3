/**
 * Draws the one progress bar of a command, with the name of the current phase. Each phase has an equal share of the bar,
 * which never moves back. The line appears after one second and is cleared before any other output.
 */
import { humanizeBytes } from '../base/text/humanize.ts';
import type { ProgressSink } from '../base/work/pacer.ts';
import { cut } from './print/table.ts';

const APPEARS_AFTER_MS = 1000;
const REDRAW_MS = 100;
const BAR_WIDTH = 16;
/** A narrower terminal gets only the percentage, so that the name of the phase fits. */
const BAR_COLUMNS_MIN = 45;
const WIPE = '\r\u001b[K';

export interface ProgressOptions {
  write(text: string): void;
  /** Returns monotonic time in milliseconds. */
  now(): number;
  /** Returns the terminal width. */
  width(): number;
}

export class Progress {
  readonly #options: ProgressOptions;
  readonly #beganAt: number;
  #isShown = false;
  #drawnAt = -Infinity;
  #phaseCount: number | undefined;
  #startedCount = 0;
  /** The filled part of the bar, from 0 to 1. */
  #part = 0;

  constructor(options: ProgressOptions) {
    this.#options = options;
    this.#beganAt = options.now();
  }

  /** Sets the number of phases, which is 1 by default. Only the first call counts: it comes from the outermost operation. */
  expect(phaseCount: number): void {
    this.#phaseCount ??= phaseCount;
  }

  /** Starts a phase. One that only prepares an input has no share of the bar, and shows its bytes beside its name. */
  start(label: string, { isPreparation = false } = {}): ProgressSink {
    const options = this.#options;
    const index = isPreparation ? undefined : this.#startedCount++;
    return (done, total) => {
      const count = this.#phaseCount ?? 1;
      const own = total > 0 ? Math.min(1, done / total) : 0;
      const hasShare = index !== undefined && index < count;
      if (hasShare) this.#part = Math.max(this.#part, (index + own) / count);
      const now = options.now();
      if (now - this.#beganAt < APPEARS_AFTER_MS || now - this.#drawnAt < REDRAW_MS) return;
      this.#drawnAt = now;
      const whole = total >= done ? ` of ${humanizeBytes(total)}` : '';
      const amount = done > 0 && (isPreparation || total <= 0) ? ` ${humanizeBytes(done)}${whole}` : '';
      this.#draw(label, `${amount}  ${clock((now - this.#beganAt) / 1000)}`);
    };
  }

  /** Clears the line. The next update draws it again. */
  wipe(): void {
    if (!this.#isShown) return;
    this.#isShown = false;
    this.#options.write(WIPE);
  }

  /** A wrapped line cannot be cleared, so the label is shortened to fit. */
  #draw(label: string, end: string): void {
    const width = Math.max(0, this.#options.width() - 1);
    const bar = '='.repeat(Math.round(this.#part * BAR_WIDTH)).padEnd(BAR_WIDTH);
    const start = `${width < BAR_COLUMNS_MIN ? '' : `[${bar}] `}${String(Math.floor(this.#part * 100)).padStart(3)}%  `;
    const shown = cut(label, Math.max(1, width - start.length - end.length));
    this.#isShown = true;
    this.#options.write(WIPE + cut(start + shown + end, width));
  }
}

function clock(seconds: number): string {
  const whole = Math.floor(seconds);
  if (whole < 60) return `${whole}s`;
  if (whole < 3600) return `${Math.floor(whole / 60)}m${whole % 60}s`;
  return `${Math.floor(whole / 3600)}h${Math.floor((whole % 3600) / 60)}m`;
}
