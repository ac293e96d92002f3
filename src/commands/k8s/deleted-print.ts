/** Formats the report of `k8s deleted`: the deletions by time, namespace and kind, and the commands that undo them. */
import { plural } from '../../base/text/humanize.ts';
import { escapeControls } from '../../base/text/go-text.ts';
import { sh } from '../../base/text/shell.ts';
import { formatTime } from '../../base/text/time.ts';
import type { DeletedObject, DeletedReport, Incident } from './deleted.ts';
import { flagText } from '../../ui/flags.ts';
import { Columns } from '../../ui/print/columns.ts';
import type { ReportEntry } from '../../ui/report-entry.ts';
import { headLine, stepLines, wrapped } from '../../ui/print/text.ts';

/** Number of commands for the latest incidents, besides those for whole namespaces. */
const SHOWN_COMMANDS = 3;

const secondText = (timeMs: number): string => formatTime(Math.floor(timeMs / 1000) * 1000);

function timeText({ timeMs, isTimeExact }: DeletedObject): string {
  return timeMs === undefined ? 'unknown' : `${isTimeExact ? '' : '~'}${secondText(timeMs)}`;
}

export function deletedText(
  report: DeletedReport,
  {
    sinceMs,
    isVerbose,
    isFiltered,
  }: { sinceMs: number | undefined; isVerbose: boolean; isFiltered: boolean },
): string {
  const { path, incidents, newestMs } = report;
  const count = incidents.reduce((sum, { objects }) => sum + objects.length, 0);
  const since = sinceMs === undefined ? '' : ` since ${secondText(sinceMs)}`;
  if (count === 0) {
    const end = newestMs === undefined ? '' : `; its last dated write is of ${secondText(newestMs)}`;
    const scope = report.earlier ? ' since its last compaction' : since;
    return (
      wrapped('', `${path} shows no ${isFiltered ? 'matching ' : ''}deletion${scope}${end}`, 2) +
      compactionLines(report)
    );
  }
  const names = [
    ...new Set(
      incidents.filter(({ isWholeNamespace }) => isWholeNamespace).map(({ namespace }) => namespace),
    ),
  ];
  const among =
    names.length === 0
      ? ''
      : `, with the ${names.length > 1 ? 'namespaces' : 'namespace'} ${names.join(', ')}`;
  // Without a later dated write, a deletion can have any later time.
  const when = (newestMs ?? 0) < (sinceMs ?? 0) ? `, perhaps${since}` : since;
  const rows = incidents.flatMap((incident) => rowsOf(incident, isVerbose));
  const table = new Columns(rows);
  return [
    headLine(path, `${plural(count, 'object')} deleted${when}${among}`),
    table.head(),
    ...rows.map((row) => table.row(row)),
    commandLines(report, isVerbose),
    compactionLines(report),
  ].join('');
}

function rowsOf({ namespace = '<none>', objects }: Incident, isVerbose: boolean): ReportEntry[] {
  const groups = isVerbose
    ? objects.map((object) => [object])
    : [...new Set(objects.map(({ kind }) => kind))].map((kind) => objects.filter((one) => one.kind === kind));
  return groups.map(([first, ...more]) => [
    { column: 'time', value: timeText(first!) },
    { column: 'namespace', value: namespace },
    { column: 'kind', value: first!.kind },
    {
      column: 'name',
      value:
        first!.name +
        (more.length > 0 ? ` and ${more.length} more` : first!.existsAgain ? ' (exists again)' : ''),
    },
  ]);
}

/** Points to `recover` for an incident that is compacted, or for a time before the compaction. */
export function compactionLines({ compactRevision, oldestMs, isLive, earlier }: DeletedReport): string {
  if (!earlier) return '';
  const time = oldestMs === undefined ? '' : `, about ${secondText(oldestMs)}`;
  const goal = earlier.isNeeded
    ? 'what it has dropped, or with its name another namespace'
    : 'a namespace that was deleted earlier';
  const copy = isLive
    ? ' COPY is a stopped member, or a copy of this one: copy member/snap first, and then member/wal.'
    : '';
  const text = `The history is compacted up to revision ${compactRevision}${time}, so earlier deletions are not listed. If the next command cannot reach back that far, add an older backup or a data directory to its arguments.${copy} To rebuild ${goal}`;
  const [recover, extract] = earlier.commands;
  const single = stepLines(
    'For one object, put its key after before-delete:, such as /registry/secrets/NAMESPACE/NAME',
  );
  const rest = stepLines('To list what was deleted before that', sh`etcdkit k8s deleted earlier.db`);
  return `${stepLines(text, recover)}  ${escapeControls(extract)}\n${earlier.isNeeded ? rest : single}`;
}

function commandLines({ incidents, isLive }: DeletedReport, isVerbose: boolean): string {
  const restorable = incidents.filter(({ command }) => command !== undefined);
  // Objects can be applied only after their namespace and their definition.
  const isBasic = ({ isWholeNamespace, namespace }: Incident): boolean =>
    isWholeNamespace || namespace === undefined;
  const others = restorable.filter((one) => !isBasic(one));
  // An uninstall deletes objects just before their namespace, and the command for the namespace lacks them.
  const shown = [
    ...restorable.filter(isBasic),
    ...others.filter(
      ({ namespace }, at) =>
        isVerbose ||
        at >= others.length - SHOWN_COMMANDS ||
        restorable.some((one) => one.isWholeNamespace && one.namespace === namespace),
    ),
  ];
  const lines = shown.map(({ namespace, isWholeNamespace, objects, revision, isCompacted, command }) => {
    const lacksSome = others.some((one) => one.namespace === namespace && one.revision < revision);
    const place = namespace === undefined ? 'outside of namespaces' : `in ${namespace}`;
    const isRepeated = shown.filter((one) => one.isWholeNamespace && one.namespace === namespace).length > 1;
    const what = isWholeNamespace
      ? `the namespace ${namespace}${isRepeated ? ` as of ${timeText(objects[0]!)}` : ''}${lacksSome ? ', without what was deleted before it' : ''}`
      : `what was deleted ${place} ${objects[0]!.timeMs === undefined ? `after revision ${revision}` : `since ${timeText(objects[0]!)}`}`;
    const wait =
      isWholeNamespace && objects[0]!.endRevision === undefined
        ? 'It is still terminating: apply the manifests once it is gone'
        : undefined;
    return (
      stepLines(`To bring back ${isCompacted ? 'a part of ' : ''}${what}`, command) +
      (wait ? stepLines(wait) : '')
    );
  });
  const recreated = incidents.filter(({ earlierCommand }) => earlierCommand !== undefined);
  const comparisons = recreated
    .filter((one) => isVerbose || one.isWholeNamespace || one === recreated.at(-1))
    .map(({ earlierCommand: command }) =>
      stepLines(
        'Some objects were created again, perhaps with other content. To write their old state',
        command,
      ),
    );
  const hiddenCount = restorable.length - shown.length;
  const needsKeys = shown.some(
    ({ objects, command }) =>
      objects.some(({ isEncrypted }) => isEncrypted) && !command!.includes(flagText('encryption-config')),
  );
  return [
    needsKeys
      ? stepLines(
          `Some objects are encrypted: add ${flagText('encryption-config')} with the file of the API server`,
        )
      : '',
    ...lines,
    ...comparisons,
    hiddenCount > 0
      ? stepLines(`${flagText('verbose')} prints the commands for ${plural(hiddenCount, 'earlier incident')}`)
      : '',
    isLive && shown.length > 0 ? stepLines('Run that now: the next compaction drops these revisions') : '',
  ].join('');
}

/** Returns one entry per deleted object. */
export function deletedEntries({ incidents }: DeletedReport): ReportEntry[] {
  return incidents.flatMap(({ objects, revision, isCompacted, command }) =>
    objects.map((object): ReportEntry => [
      {
        json: 'time',
        field: 'Time',
        column: 'time',
        value: object.timeMs === undefined ? null : formatTime(object.timeMs),
        cell: timeText(object),
      },
      { json: 'isTimeExact', field: 'Exact', value: object.isTimeExact },
      {
        json: 'namespace',
        field: 'Namespace',
        column: 'namespace',
        value: object.namespace ?? null,
        cell: object.namespace ?? '<none>',
      },
      { json: 'kind', field: 'Kind', column: 'kind', value: object.kind },
      { json: 'name', field: 'Name', column: 'name', value: object.name },
      { json: 'revision', field: 'Revision', column: 'revision', value: object.revision },
      { json: 'existsAgain', field: 'Exists again', value: object.existsAgain },
      { json: 'revisionBefore', field: 'Revision before', value: revision },
      { json: 'isCompacted', field: 'Compacted', value: isCompacted },
      { json: 'command', field: 'Command', value: command ?? null },
    ]),
  );
}
