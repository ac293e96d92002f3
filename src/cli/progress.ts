/**
 * Draws a progress line on the terminal: label, bar, bytes, rate and time left. The line appears after one second and
 * is cleared before any other output.
 */
import { humanizeBytes } from '../bytes/text/humanize.ts';
import type { ProgressSink } from '../bytes/work/pacer.ts';

const APPEARS_AFTER_MS = 1000;
const REDRAW_MS = 100;
const BAR_WIDTH = 16;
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
  #isShown = false;
  #drawnAt = -Infinity;

  constructor(options: ProgressOptions) {
    this.#options = options;
  }

  /** Starts a job. The returned sink receives the completed and total bytes. */
  start(label: string): ProgressSink {
    const options = this.#options;
    const beganAt = options.now();
    return (done, total) => {
      const elapsedMs = options.now() - beganAt;
      if (elapsedMs < APPEARS_AFTER_MS || options.now() - this.#drawnAt < REDRAW_MS) return;
      this.#drawnAt = options.now();
      this.#draw(progressLine({ label, done, total, elapsedMs }));
    };
  }

  /** Clears the line. The next update draws it again. */
  wipe(): void {
    if (!this.#isShown) return;
    this.#isShown = false;
    this.#options.write(WIPE);
  }

  #draw(line: string): void {
    this.#isShown = true;
    // A wrapped line cannot be cleared, so truncate it.
    this.#options.write(WIPE + line.slice(0, Math.max(0, this.#options.width() - 1)));
  }
}

/** Formats a line such as `reading [=====>    ] 52%  468 MB of 900 MB  610 MB/s  1s left`. */
export function progressLine(state: {
  label: string;
  done: number;
  total: number;
  elapsedMs: number;
}): string {
  const { label, done, total, elapsedMs } = state;
  const perSecond = (done * 1000) / elapsedMs;
  const rate = `${humanizeBytes(Math.round(perSecond))}/s`;
  if (total <= 0) return `${label}  ${humanizeBytes(done)}  ${rate}`;

  const part = Math.min(1, done / total);
  const filled = Math.round(part * BAR_WIDTH);
  const bar = '='.repeat(filled) + ' '.repeat(BAR_WIDTH - filled);
  const left = perSecond > 0 ? `  ${clock((total - done) / perSecond)} left` : '';
  return `${label} [${bar}] ${Math.floor(part * 100)}%  ${humanizeBytes(done)} of ${humanizeBytes(total)}  ${rate}${left}`;
}

function clock(seconds: number): string {
  const whole = Math.max(0, Math.ceil(seconds));
  if (whole < 60) return `${whole}s`;
  if (whole < 3600) return `${Math.floor(whole / 60)}m${whole % 60}s`;
  return `${Math.floor(whole / 3600)}h${Math.floor((whole % 3600) / 60)}m`;
}
