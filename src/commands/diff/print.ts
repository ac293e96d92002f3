/** Prints a diff: the changed keys, or counts by group if there are many. */
import { escapeControls } from '../../base/text/go-text.ts';
import { withCommas } from '../../base/text/humanize.ts';
import type { FindingSink } from '../../errors.ts';
import type { ComparedState, DiffReport, KeyDifference } from '../../inspect/diff/states.ts';
import type { CommandCall } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { keyText } from '../../base/text/key-text.ts';
import { writeBuffered, writeError } from '../../ui/output.ts';
import { DamageReport } from '../../ui/print/damage.ts';
import { encodeJson } from '../../ui/print/json.ts';
import { type ListPrinter, openList } from '../../ui/print/list.ts';
import { chooseFormat } from '../../ui/print/printer.ts';
import { toDocument, toEntry } from '../../ui/report-entry.ts';
import { type Terminal, detectTerminal } from '../../ui/terminal.ts';
import { chooseGrouping, type GroupingOptions, groupsObjects } from '../../inspect/keys/grouping.ts';
import { COLOURS, leaseText, SIGNS, valueChangeCell, valueChangeText } from '../../ui/print/value-changes.ts';
import { toLeaseId } from '../../inspect/keys/stored-key.ts';
import type { DiffAuthChange } from '../../inspect/diff/auth.ts';
import { type ChangeCounts, CHANGES, GroupCounts, countChanges } from '../../inspect/diff/group-counts.ts';
import { type DiffGroup, type DiffResult, toDiffItem } from './result.ts';

/** How to list the differences. `short` means `keys` if only a few keys differ, and `groups` otherwise. */
export type Listing = 'keys' | 'groups' | 'short';

const FEW_KEYS = 40;
/** Number of groups in text output. Other formats print up to `GROUPS_MAX`. */
const SHOWN_GROUPS = 30;
const GROUPS_MAX = 10_000;

interface DiffPrinterOptions {
  listing: Listing;
  /** Whether to print the differences between the old and the new value of a changed key. */
  hasValues: boolean;
  grouping: Omit<GroupingOptions, 'registryPrefix'>;
}

/** Printer for one output format. */
interface DiffForm {
  begin(before: ComparedState, after: ComparedState): void;
  /** Prints a change. Returns false once stdout is closed. */
  change(change: KeyDifference): boolean;
  groups(counts: GroupCounts): void;
  end(report: DiffReport, states: readonly [ComparedState, ComparedState]): void;
}

export class DiffPrinter {
  readonly #damages: DamageReport[];
  readonly findingSinks: FindingSink[];
  readonly groupsObjects: boolean;
  readonly #listing: Listing;
  readonly #form: DiffForm;
  readonly #grouping: DiffPrinterOptions['grouping'];
  readonly #groups = new GroupCounts();
  /** First changes, buffered until the listing mode is decided. */
  readonly #first: KeyDifference[] = [];
  #states!: readonly [ComparedState, ComparedState];

  /** Throws `usage.format` for an unknown format. */
  constructor(call: CommandCall, options: DiffPrinterOptions) {
    const format = chooseFormat(call);
    this.#damages = [new DamageReport(call), new DamageReport(call)];
    this.findingSinks = this.#damages.map(({ sink }) => sink);
    // JSON output does not switch from keys to groups when there are many changes.
    const isData = format === 'json' || format === 'jsonl';
    const listing = isData && options.listing === 'short' ? 'keys' : options.listing;
    this.#listing = listing;
    this.#form =
      format === 'simple' ? new DiffText(call.environment) : new DiffList(call, { ...options, listing });
    this.#grouping = options.grouping;
    this.groupsObjects = groupsObjects(options.grouping);
  }

  begin(before: ComparedState, after: ComparedState): void {
    this.#states = [before, after];
    this.#form.begin(before, after);
  }

  add(change: KeyDifference): boolean {
    if (this.#listing === 'keys') return this.#form.change(change);
    const { registryPrefix } = this.#states[change.after ? 1 : 0];
    const nameGroup = chooseGrouping({ ...this.#grouping, registryPrefix });
    this.#groups.add(nameGroup((change.after ?? change.before)!), change.change);
    if (this.#first.length <= FEW_KEYS) this.#first.push(change);
    return true;
  }

  end(report: DiffReport): ExitStatus {
    if (this.#listing === 'short' && this.#first.length <= FEW_KEYS)
      for (const change of this.#first) this.#form.change(change);
    else if (this.#listing !== 'keys') this.#form.groups(this.#groups);
    this.#form.end(report, this.#states);
    const endings = this.#damages.map((damage, side) => damage.finish(this.#states[side]!.path));
    const changeCount = countChanges(report) + (report.auth?.length ?? 0);
    if (!endings.includes('damage')) return changeCount > 0 ? 'different' : 'good';
    writeError('  hint: damage can cause false differences or hide real ones\n');
    return 'damage';
  }
}

const INDENT = '    ';
const GAP = '  ';

class DiffText implements DiffForm {
  readonly #paint: Terminal['paint'];

  constructor(environment: Parameters<typeof detectTerminal>[0]) {
    this.#paint = detectTerminal(environment).paint;
  }

  begin(before: ComparedState, after: ComparedState): void {
    const head = (sign: string, { path, revision }: ComparedState): string =>
      `${this.#paint('bold', `${sign} ${escapeControls(path)}@${revision}`)}\n`;
    writeBuffered(head('---', before) + head('+++', after));
  }

  change({ change, key, before, after, differs, values }: KeyDifference): boolean {
    const leases = differs.includes('lease')
      ? ` (lease ${leaseText(toLeaseId(before!.lease))} → ${leaseText(toLeaseId(after!.lease))})`
      : '';
    const line = this.#paint(COLOURS[change], `${SIGNS[change]} ${escapeControls(keyText(key))}`);
    return writeBuffered(`${line}${leases}\n${valueChangeText(values ?? [], this.#paint, INDENT)}`);
  }

  groups(counts: GroupCounts): void {
    const { rows, others } = counts.report(SHOWN_GROUPS);
    const all = rows.map((row) => ({ ...row, name: keyText(row.name) || '(in no folder)' }));
    if (others.groupCount > 0) all.push({ ...others, name: `(${withCommas(others.groupCount)} more)` });
    const columns = CHANGES.filter((change) => all.some((row) => row[change] > 0));
    const cells = (row: ChangeCounts): string[] =>
      columns.map((change) => (row[change] > 0 ? `${SIGNS[change]}${withCommas(row[change])}` : ''));
    const widths = columns.map((_, column) => Math.max(...all.map((row) => cells(row)[column]!.length)));
    for (const row of all) {
      const numbers = cells(row).map((cell, column) =>
        this.#paint(COLOURS[columns[column]!], cell.padStart(widths[column]!)),
      );
      writeBuffered(`${[...numbers, escapeControls(row.name)].join(GAP)}\n`);
    }
  }

  end({ before, after, same, rewritten, auth = [], ...counts }: DiffReport): void {
    const changes = CHANGES.filter((change) => counts[change] > 0).map(
      (change) => `${withCommas(counts[change])} ${change}`,
    );
    const again = rewritten > 0 ? ` (${withCommas(rewritten)} of them written again)` : '';
    const parts = [...changes, ...(same > 0 ? [`${withCommas(same)} the same${again}`] : [])];
    writeBuffered(
      `${withCommas(before)} → ${withCommas(after)} keys${parts.length > 0 ? ': ' : ''}${parts.join(', ')}\n`,
    );
    writeBuffered(authText(auth, this.#paint));
  }
}

class DiffList implements DiffForm {
  readonly #list: ListPrinter;
  /** Whether the changes and the summary are printed together as one document. */
  readonly #isDocument: boolean;
  readonly #options: DiffPrinterOptions;

  constructor(call: CommandCall, options: DiffPrinterOptions) {
    this.#list = openList(call);
    this.#isDocument = chooseFormat(call) === 'json';
    this.#options = options;
  }

  begin(): void {
    if (!this.#isDocument) return;
    writeBuffered(this.#options.listing === 'groups' ? '{"items":null,"groups":' : '{"groups":null,"items":');
  }

  change(difference: KeyDifference): boolean {
    const item = toDiffItem(difference);
    const sides = (name: 'modRevision' | 'sizeBytes'): string =>
      [item.before?.[name], item.after?.[name]].join(' → ');
    return this.#list.add([
      ...toEntry(item),
      { column: 'change', value: item.change },
      { column: 'key', value: item.key },
      { column: 'differs', value: item.differs.join(', ') },
      { column: 'revision', value: sides('modRevision') },
      { column: 'size', value: sides('sizeBytes') },
      ...(this.#options.hasValues ? [{ column: 'values', value: valueChangeCell(difference.values) }] : []),
    ]);
  }

  groups(counts: GroupCounts): void {
    const { rows, others } = counts.report(GROUPS_MAX);
    const all = rows.map((row) => ({ ...row, name: keyText(row.name) }));
    if (others.groupCount > 0) all.push({ ...others, name: `(${others.groupCount} more)` });
    for (const row of all) {
      const group: DiffGroup = { name: row.name, ...countsJson(row) };
      const cells = CHANGES.map((change) => ({ column: change, value: row[change] }));
      const name = { column: this.#options.grouping.by, value: row.name };
      if (!this.#list.add([...toEntry(group), name, ...cells])) return;
    }
  }

  end(report: DiffReport, [before, after]: readonly [ComparedState, ComparedState]): void {
    this.#list.end();
    if (!this.#isDocument) return writeError(authText(report.auth ?? [], (_, text) => text));
    const rest: Omit<DiffResult, 'items' | 'groups'> = {
      before: { path: before.path, revision: before.revision, keyCount: report.before },
      after: { path: after.path, revision: after.revision, keyCount: report.after },
      ...countsJson(report),
      sameCount: report.same,
      rewrittenCount: report.rewritten,
      authChanges: report.auth ?? null,
      warnings: [],
    };
    writeBuffered(`,${encodeJson(toDocument(toEntry(rest))).slice(1)}\n`);
  }
}

/** Returns the users and roles that differ, under a heading that tells them from keys. */
function authText(changes: readonly DiffAuthChange[], paint: Terminal['paint']): string {
  const lines = changes.map((authChange) => {
    const change = CHANGES.find((kind) => kind === authChange.change) ?? 'changed';
    return `${paint(COLOURS[change], `${SIGNS[change]} ${describeAuthChange(authChange)}`)}\n`;
  });
  return lines.length === 0 ? '' : `Users and roles differ:\n${lines.join('')}`;
}

function countsJson({ added, removed, changed }: ChangeCounts): Omit<DiffGroup, 'name'> {
  return { addedCount: added, removedCount: removed, changedCount: changed };
}

/** Returns a change as one line, without its sign: `user guest: granted root`. */
function describeAuthChange(authChange: DiffAuthChange): string {
  const { subject, name, change, granted, revoked, hasNewPassword } = authChange;
  if (subject === 'authentication') return `authentication: ${change}`;
  const details = [
    ...(hasNewPassword ? ['new password'] : []),
    ...(granted.length > 0 ? [`granted ${granted.join(', ')}`] : []),
    ...(revoked.length > 0 ? [`revoked ${revoked.join(', ')}`] : []),
  ];
  return `${subject} ${name}${details.length > 0 ? ': ' : ''}${details.join('; ')}`;
}
