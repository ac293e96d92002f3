/** `diff`: compares the keys, users and roles of two inputs. */
import { render } from '../../base/text/render.ts';
import type { Context } from '../../context.ts';
import type { FindingSink } from '../../errors.ts';
import {
  type KeyDifference,
  type DiffObserver,
  type DiffReport,
  diffStates,
} from '../../inspect/diff/states.ts';
import type { ItemOptions, DamageOptions, RunOptions } from '../../ui/options.ts';
import type { KeySelectionOptions } from '../../inspect/keys/selection.ts';
import { type DecryptionOptions, toStateOptions } from '../../ui/state-options.ts';
import type { DiffAuthChange } from '../../inspect/diff/auth.ts';
import { assertPointFor } from '../../ui/until.ts';
import { parseSide } from '../../inspect/diff/side-name.ts';

/** The options of `diff`. */
export interface DiffOptions extends RunOptions, DamageOptions, DecryptionOptions, KeySelectionOptions {
  /** Point at which the first input is read: a revision, `index:N`, `before-delete:KEY` or a time. */
  until?: string | number | Date | undefined;
  /** A backup, a folder or an `s3://` prefix. A compacted point is rebuilt from it, and from the WAL of the input. */
  backups?: string | undefined;
  /** Treats keys that differ only in their lease as equal. */
  ignoreLease?: boolean | undefined;
  /** Reports the differences within each changed value. */
  values?: boolean | undefined;
  /** Receives each user and role that differs, and a change of authentication, before the first key. */
  onAuthChange?: ((change: DiffAuthChange) => void) | undefined;
}

export interface DiffListing extends DiffOptions, ItemOptions<KeyDifference> {
  printer?: DiffObserver & {
    /** Receivers of the findings of each input. They replace `onFinding`. */
    findingSinks: readonly FindingSink[];
  };
}

/** Passes on each change in key order. Throws the same errors as `readState`. */
export async function diff(
  before: string,
  after: string,
  options: DiffListing,
  context: Context,
): Promise<DiffReport> {
  assertPointFor({ ...options, rev: parseSide(before).revision || parseSide(after).revision });
  const state = toStateOptions(options, context);
  const sinks = (options.printer?.findingSinks ?? []).map(
    (sink): FindingSink =>
      (finding) =>
        sink(render(finding, context)),
  );
  const [first = state.report, second = state.report] = sinks;
  const sides = {
    before: { ...state, name: before, report: first },
    after: { ...state, name: after, report: second, until: undefined },
  };
  return await diffStates(sides, options, context);
}
