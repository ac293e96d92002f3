/** Measures the space usage of a database, accounts for every byte of the file, and forecasts its minimum size. */
import { dirname } from 'node:path';
import { onDispose } from '../../base/closing.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { type FileGroup, groupMemberFiles } from '../../datadir/file-sizes.ts';
import type { Finding, FindingSink } from '../../errors.ts';
import type { BoltFile } from '../../format/bolt/file.ts';
import type { Context } from '../../context.ts';
import { openInput, type OpenedInput } from '../../input/input.ts';
import { readOpenedState, type State, type StateOptions } from '../../state/state.ts';
import type { Pair } from '../../store/backend/backend.ts';
import { AtRevision } from '../../store/mvcc/at-revision.ts';
import { assertHeldRevision } from '../../store/mvcc/held-revision.ts';
import { KeyDirectory, type KeyEntry } from '../../store/mvcc/key-directory.ts';
import { encodeRevision } from '../../store/mvcc/record.ts';
import { PageSurvey } from '../pages/survey.ts';
import { followWalk, type LeadingWalk } from './follow.ts';
import { type Forecast, SizeForecast } from './forecast.ts';
import { type GroupingOptions, chooseGrouping, groupsObjects } from '../keys/grouping.ts';
import { PageMeasure, type RecordObserver } from './pages.ts';
import { listParts, type SpacePart } from './parts.ts';
import {
  addSums,
  sumBytes,
  emptySums,
  LargestRows,
  type OtherRows,
  type SpaceRow,
  type SpaceSums,
  measureKey,
} from './rows.ts';
import { chooseRegistryPrefix, type KeySelectionOptions, selectKeys } from '../keys/selection.ts';

/** Number of keys processed between two checks of whether it is time to yield to the event loop. */
const KEYS_A_LOOK = 1024;

export interface TopOptions {
  by: 'size' | 'revisions' | 'churn';
  /** Inclusive revision range for `churn`. Defaults to all revisions since the last compaction. */
  from?: number | undefined;
  to?: number | undefined;
}

export interface SpaceOptions extends Pick<StateOptions, 'isVerified'> {
  grouping: GroupingOptions;
  /** The keys that the rows cover. If set, it also decides the prefix of Kubernetes keys for `grouping`. */
  selection?: KeySelectionOptions | undefined;
  /** If set, rows are individual keys instead of groups. */
  top?: TopOptions | undefined;
  /** Maximum number of rows. The rest are summed in one row. */
  rowsMax: number;
  /** Compaction revision for the forecast. Defaults to the newest revision. */
  compactRevision?: number | undefined;
  /** WAL directory, if it is outside the member directory. */
  walDir?: string | undefined;
  /** Receives each finding once. */
  report: FindingSink;
}

/** Callbacks that collect further figures during the same walk. */
export interface SpaceObserver {
  /** Runs a walk that `du` follows instead of reading the file itself, as long as the pages are intact. */
  lead: LeadingWalk;
  /** Called before the first record, and again if `du` starts over with its own walk. */
  begin: (state: State) => void;
  record: RecordObserver;
  /** Receives each key once, after the last record. */
  key: (entry: KeyEntry) => void;
  /** Receives the classified pages, if the leading walk found them intact. */
  pages: (survey: PageSurvey) => void;
}

/** The measurements. Sizes are in bytes. */
export interface SpaceReport {
  path: string;
  /** Undefined if damage has left no record. */
  revision: number | undefined;
  /** Compaction revision, or −1 if never compacted. Undefined if damage may hide a compaction. */
  compactRevision: number | undefined;
  /** Rows, largest first. */
  rows: SpaceRow[];
  others: OtherRows;
  /** Sum of all rows. */
  total: SpaceSums;
  /** Revision range that the rows cover. Set only for `churn`. */
  written: RevisionRange | undefined;
  /** Breakdown of the file's bytes. */
  parts: SpacePart[];
  /** File size, equal to the sum of `parts`. */
  sizeBytes: number;
  /** All files of a data directory, or none for a single file. */
  files: FileGroup[];
  /** Size forecast, or undefined if the file is damaged or is not an etcd database. */
  forecast: Forecast | undefined;
  /** Disk usage of the input if it is a LevelDB. In that case, the other sizes describe an equivalent bbolt file. */
  levelBytes: number | undefined;
}

/** An inclusive range of revisions. */
interface RevisionRange {
  from: number;
  to: number;
}

/** Measures a backup, a database, the database of a data directory, or the newest backup of a folder. */
export async function measureSpace(
  path: string,
  options: SpaceOptions,
  context: Context,
): Promise<SpaceReport> {
  using input = await openInput(path, { takesNewest: true, walDir: options.walDir }, context);
  return await measureOpened(input, options);
}

/** Like `measureSpace`, for an input that is already open. */
export async function measureOpened(
  input: OpenedInput,
  options: SpaceOptions,
  observer?: SpaceObserver,
): Promise<SpaceReport> {
  const { kind, memberDir } = input.files;
  const directory = memberDir && (kind === 'data directory' ? dirname(memberDir) : memberDir);
  const files = directory ? groupMemberFiles(directory, input.walDir) : [];
  const { report: sink, isVerified } = options;
  const reading = { report: sink, isVerified, isWalIgnored: true, acceptsPartial: true };
  const report = await readOpenedState(input, reading, (state) =>
    measureState(state, options, input.context, observer),
  );
  return {
    path: input.name,
    ...report,
    files,
    levelBytes: input.level?.sizeBytes,
  };
}

type Measured = Omit<SpaceReport, 'path' | 'files' | 'levelBytes'>;

async function measureState(
  state: State,
  options: SpaceOptions,
  context: Context,
  observer: SpaceObserver | undefined,
): Promise<Measured> {
  const { database, revision, compactRevision } = state;
  const { forecastAt, written } = resolveRevisions(options, state);
  const pageSize = database.bolt.live.pageSize;
  let forecast!: SizeForecast;
  let isDamaged = false;
  const report = (finding: Finding): void => {
    isDamaged = true;
    state.report(finding);
  };
  const start = (bolt?: BoltFile): PageMeasure => {
    observer?.begin(state);
    forecast = new SizeForecast({ pageSize, compactRevision: forecastAt });
    return new PageMeasure(database, { report, observe: forecast.observe, onRecord: observer?.record }, bolt);
  };
  const followed = observer && (await followWalk(observer.lead, start, context.disk));
  const pages = followed?.pages ?? start();
  const pacer = new Pacer({ signal: context.signal, progress: context.progress?.('measuring') });
  const read = (scan: () => Iterable<Pair>): Promise<KeyDirectory> =>
    KeyDirectory.read({ scan }, { disk: context.disk, pacer, report });

  const isNewest = forecastAt === revision;
  const directory = followed?.directory ?? (await pages.records({ disk: context.disk, pacer }));
  const counting = await withRegistryPrefix(options, state, directory, pacer).catch((error: unknown) => {
    directory.close();
    throw error;
  });
  const whole = emptySums();
  const all = await count(directory, counting, pacer, (entry) => {
    addSums(whole, measureKey(entry));
    observer?.key(entry);
    if (isNewest) forecast.keep(entry);
  });
  const bytes = followed ? pages.account() : await pages.finish(pacer);
  if (followed) {
    const { contentSize } = database;
    observer.pages(new PageSurvey(pages.bolt, { isWhole: true, contentSize, damaged: new Set() }));
  }
  if (!isNewest && !isDamaged) {
    const older = new AtRevision(state.rows, forecastAt);
    const keys = await read(() => older.scan('key'));
    await eachKey(keys.entries({ isSorted: false }), pacer, (entry) => forecast.keep(entry)).finally(() =>
      keys.close(),
    );
  }
  const records = written && {
    from: encodeRevision(written.from, 0),
    to: encodeRevision(written.to + 1, 0),
  };
  const shown = records
    ? await count(await read(() => state.rows.scan('key', records)), counting, pacer)
    : all;
  const isIntact = state.firstDamage() === undefined;
  return {
    revision: isIntact || whole.recordCount > 0 ? revision : undefined,
    compactRevision: isIntact || compactRevision >= 0 ? compactRevision : undefined,
    ...shown.finish(),
    total: shown.total,
    written,
    parts: listParts(bytes, whole, pages.isIncomplete),
    sizeBytes: database.source.size,
    forecast: isDamaged ? undefined : forecast.finish(),
  };
}

/** Returns the options with the prefix of the API server, if the selection or the grouping needs it. */
async function withRegistryPrefix(
  options: SpaceOptions,
  state: State,
  directory: KeyDirectory,
  pacer: Pacer,
): Promise<SpaceOptions> {
  const { selection, grouping } = options;
  if (!selection || !(selection.namespace || groupsObjects(grouping))) return options;
  const registryPrefix = await chooseRegistryPrefix(state, directory, selection, pacer);
  return {
    ...options,
    selection: { ...selection, registryPrefix },
    grouping: { ...grouping, registryPrefix },
  };
}

/** Resolves the requested revisions. Throws `mvcc.compacted` or `mvcc.future` if one is unavailable. */
function resolveRevisions(
  { top, compactRevision: asked }: SpaceOptions,
  { revision, compactRevision }: State,
): { forecastAt: number; written: RevisionRange | undefined } {
  const held = { current: revision, compactRevision };
  const forecastAt = asked ?? revision;
  assertHeldRevision(forecastAt, { ...held, flag: '--compact-rev' });
  if (top?.by !== 'churn') return { forecastAt, written: undefined };
  const { from = Math.min(compactRevision + 1, revision), to = revision } = top;
  assertHeldRevision(from, { ...held, flag: '--from-rev' });
  assertHeldRevision(to, { ...held, flag: '--to-rev' });
  return { forecastAt, written: { from, to } };
}

/** Accumulates the total and the per-row sums of the selected keys. */
class Tally {
  readonly total = emptySums();
  readonly #rows: LargestRows;
  readonly #nameRow: (entry: KeyEntry) => string;
  readonly #isSelected: (key: string) => boolean;

  constructor({ grouping, selection = {}, top, rowsMax }: SpaceOptions) {
    this.#isSelected = selectKeys(selection);
    this.#nameRow = top ? ({ key }) => key : chooseGrouping(grouping);
    const weigh = top?.by === 'revisions' ? ({ recordCount }: SpaceSums) => recordCount : sumBytes;
    this.#rows = new LargestRows({ limit: rowsMax, weigh, isOnce: top !== undefined });
  }

  get isCrowded(): boolean {
    return this.#rows.isCrowded;
  }

  add(entry: KeyEntry): void {
    if (!this.#isSelected(entry.key)) return;
    const sums = measureKey(entry);
    addSums(this.total, sums);
    this.#rows.add(this.#nameRow(entry), sums);
  }

  finish(): ReturnType<LargestRows['finish']> {
    return this.#rows.finish();
  }
}

/** Sums the space usage of the keys in `directory` and closes the directory. Calls `see` once for each key. */
async function count(
  directory: KeyDirectory,
  options: SpaceOptions,
  pacer: Pacer,
  see?: (entry: KeyEntry) => void,
): Promise<Tally> {
  const tally = new Tally(options);
  using _ = onDispose(() => directory.close());
  await eachKey(directory.entries({ isSorted: false }), pacer, (entry) => {
    tally.add(entry);
    see?.(entry);
  });
  if (options.top || !tally.isCrowded) return tally;
  const sorted = new Tally(options);
  await eachKey(directory.entries(), pacer, (entry) => sorted.add(entry));
  return sorted;
}

async function eachKey(
  entries: Iterable<KeyEntry>,
  pacer: Pacer,
  take: (entry: KeyEntry) => void,
): Promise<void> {
  let seen = 0;
  using _ = pacer.step('summing the keys');
  for (const entry of entries) {
    take(entry);
    if (++seen % KEYS_A_LOOK === 0 && pacer.isDue()) await pacer.yieldIfDue(seen, 0, 'keys');
  }
}
