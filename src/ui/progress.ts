/**
 * Draws the one progress line of a command: a bar, the current phase and step, the amount, the rate and the time. Each
 * phase has an equal share of the bar, which never moves back. The line appears after one second. A timer redraws it while
 * the command waits. Any other output clears it until the next report, so it never overwrites a prompt.
 */
import { humanizeBytes, withCommas } from '../base/text/humanize.ts';
import type { ProgressDetail, ProgressSink, ProgressUnit } from '../base/work/pacer.ts';
import { cut } from './print/table.ts';

const APPEARS_AFTER_MS = 1000;
const REDRAW_MS = 100;
const TICK_MS = 250;
/** A rate is the mean over this time. */
const RATE_WINDOW_MS = 2000;
/** An amount is outdated once the job has gone on for this long without one. */
const AMOUNT_AGE_MS_MAX = 1000;
/** The number of steps is unknown, so each new one takes this part of what is left of its phase's share. */
const STEP_SHARE = 1 / 4;
const BAR_WIDTH = 10;
/** A narrower terminal gets only the percentage, so that the name of the phase fits. */
const BAR_COLUMNS_MIN = 60;
const NAME_WIDTH_MIN = 12;
const WIPE = '\r\u001b[K';

export interface ProgressOptions {
  write(text: string): void;
  /** Returns monotonic time in milliseconds. */
  now(): number;
  /** Returns the terminal width. */
  width(): number;
  /** Returns the bytes that all threads have read, or 0 if unknown. It is the amount of work that counts nothing itself. */
  bytesRead(): number;
}

interface Amount {
  done: number;
  total: number;
  unit: ProgressUnit;
  reportedAt: number;
}

/** A phase, or one step of it. */
interface Activity {
  label: string;
  step: string | undefined;
  /** The span of the bar that it fills. */
  from: number;
  to: number;
  amount: Amount | undefined;
  /** Result of `bytesRead` when it was first drawn without an amount. */
  readBefore: number | undefined;
  /** The recent amounts, oldest first. */
  samples: Array<{ done: number; at: number }>;
}

export class Progress {
  readonly #options: ProgressOptions;
  readonly #beganAt: number;
  #isShown = false;
  #isTerminalShared = false;
  #drawnAt = -Infinity;
  #phaseCount: number | undefined;
  #startedCount = 0;
  /** The filled part of the bar, from 0 to 1. */
  #part = 0;
  #current: Activity | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: ProgressOptions) {
    this.#options = options;
    this.#beganAt = options.now();
  }

  /** Sets the number of phases, which is 1 by default. Only the first call counts: it comes from the outermost operation. */
  expect(phaseCount: number): void {
    this.#phaseCount ??= phaseCount;
  }

  /** Starts a phase. One that only prepares an input has no share of the bar, which appears with the first other one. */
  start(label: string, { isPreparation = false } = {}): ProgressSink {
    const index = isPreparation ? Infinity : this.#startedCount++;
    const count = this.#phaseCount ?? 1;
    const [from, to] = index < count ? [index / count, (index + 1) / count] : [0, 0];
    let activity = newActivity({ label, step: undefined, from, to });
    // The source of an input, such as ssh before a pipe, may prompt on the terminal until its first bytes arrive.
    if (isPreparation) this.wipe();
    else this.#follow(activity);
    const seenSteps = new Set<string | undefined>();
    return (done, total, { step, unit }: ProgressDetail = { unit: 'bytes' }) => {
      if (step !== activity.step) {
        const reached = Math.min(to, Math.max(from, this.#part, activity.step ? activity.to : 0));
        const share = seenSteps.has(step) ? 0 : STEP_SHARE;
        const end = step === undefined ? to : reached + (to - reached) * share;
        seenSteps.add(step);
        activity = newActivity({ label, step, from: reached, to: end });
      }
      record(activity, { done, total, unit, reportedAt: this.#options.now() });
      const own = total > 0 ? Math.min(1, done / total) : 0;
      this.#part = Math.max(this.#part, activity.from + own * (activity.to - activity.from));
      this.#follow(activity);
      this.#drawIfDue();
    };
  }

  /** Stops the timer for good, because another program may prompt on the terminal while the command waits for it. */
  shareTerminal(): void {
    this.#isTerminalShared = true;
    this.wipe();
  }

  /** Clears the line. The next phase or report draws it again. */
  wipe(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    if (!this.#isShown) return;
    this.#isShown = false;
    this.#options.write(WIPE);
  }

  #follow(activity: Activity): void {
    this.#current = activity;
    if (!this.#isTerminalShared) this.#timer ??= setInterval(() => this.#drawIfDue(), TICK_MS).unref();
  }

  /** A wrapped line cannot be cleared, so the text is shortened to fit. */
  #drawIfDue(): void {
    const activity = this.#current!;
    const now = this.#options.now();
    if (now - this.#drawnAt < REDRAW_MS) return;
    this.#drawnAt = now;
    const amounts = this.#describeAmount(activity, now);
    if (now - this.#beganAt < APPEARS_AFTER_MS) return;
    const width = Math.max(0, this.#options.width() - 1);
    const bar = '='.repeat(Math.round(this.#part * BAR_WIDTH)).padEnd(BAR_WIDTH);
    // A command that still draws the line is not done.
    const percent = String(Math.min(99, Math.floor(this.#part * 100))).padStart(2);
    const gauge = `${width < BAR_COLUMNS_MIN ? '' : `[${bar}] `}${percent}%  `;
    const start = this.#startedCount > 0 ? gauge : '';
    const end = `  ${clock((now - this.#beganAt) / 1000)}`;
    const text = fit(activity, amounts, width - start.length - end.length);
    this.#isShown = true;
    this.#options.write(WIPE + cut(start + text + end, width));
  }

  /** Returns the amount with its rate, in a long and a short form. */
  #describeAmount(activity: Activity, now: number): [long: string, short: string] {
    const { done, total, unit } = activity.amount ?? this.#amountRead(activity);
    const rate = sampleRate(activity, done, now);
    if (done === 0) return ['', ''];
    const format = unit === 'bytes' ? humanizeBytes : withCommas;
    const noun = unit === 'bytes' ? '' : ` ${unit}`;
    const whole = total >= done ? ` of ${format(total)}` : '';
    const rest = `${activity.amount ? noun : ' read'}${rate === undefined ? '' : `, ${format(rate)}/s`}`;
    return [`  ${format(done)}${whole}${rest}`, `  ${format(done)}${rest}`];
  }

  #amountRead(activity: Activity): Omit<Amount, 'reportedAt'> {
    const read = this.#options.bytesRead();
    activity.readBefore ??= read;
    const done = read - activity.readBefore;
    // A command that only waits still reads a few bytes, such as those of this count.
    return { done: done < 1_000_000 ? 0 : done, total: 0, unit: 'bytes' };
  }
}

function newActivity(names: Pick<Activity, 'label' | 'step' | 'from' | 'to'>): Activity {
  return { ...names, amount: undefined, readBefore: undefined, samples: [] };
}

/** Stores a report. A new pass, or another kind of amount, starts a new rate. */
function record(activity: Activity, reported: Amount): void {
  const before = activity.amount;
  const hasAmount = reported.done > 0;
  if (!hasAmount && (!before || reported.reportedAt - before.reportedAt < AMOUNT_AGE_MS_MAX)) return;
  const isSamePass = hasAmount && before?.unit === reported.unit && before.done <= reported.done;
  if (!isSamePass) activity.samples = [];
  activity.amount = hasAmount ? reported : undefined;
  activity.readBefore = undefined;
}

/** Adds a sample, and returns the recent amount per second. Returns undefined for the first sample. */
function sampleRate({ samples }: Activity, done: number, now: number): number | undefined {
  samples.push({ done, at: now });
  while (samples.length > 2 && now - samples[0]!.at > RATE_WINDOW_MS) samples.shift();
  const oldest = samples[0]!;
  return now > oldest.at ? Math.round(((done - oldest.done) * 1000) / (now - oldest.at)) : undefined;
}

/** Returns the fullest text that fits. It gives up the phase of a step first, then the total, and then the name's end. */
function fit({ label, step }: Activity, [long, short]: [string, string], width: number): string {
  const name = step ?? label;
  const texts = [(step === undefined ? label : `${label}: ${step}`) + long, name + long, name + short];
  const whole = texts.find((text) => text.length <= width);
  if (whole !== undefined) return whole;
  const amount = width - short.length >= NAME_WIDTH_MIN ? short : '';
  return cut(name, Math.max(1, width - amount.length)) + amount;
}

function clock(seconds: number): string {
  const whole = Math.floor(seconds);
  if (whole < 60) return `${whole}s`;
  const minutes = `${Math.floor(whole / 60) % 60}m${whole % 60}s`;
  return whole < 3600 ? minutes : `${Math.floor(whole / 3600)}h${minutes}`;
}
