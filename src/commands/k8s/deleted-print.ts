/** Formats the report of `k8s deleted`: the deletions by time, namespace and kind, and the commands that undo them. */
import { plural } from '../../base/text/humanize.ts';
import { escapeControls } from '../../base/text/go-text.ts';
import { sh } from '../../base/text/shell.ts';
import { formatTime } from '../../base/text/time.ts';
import type { DeletedObject, K8sDeletedResult, Incident } from './deleted.ts';
import { flagText } from '../../ui/flags.ts';
import { Columns } from '../../ui/print/columns.ts';
import { type ReportEntry, toEntry } from '../../ui/report-entry.ts';
import { headLine, stepLines, wrapped } from '../../ui/print/text.ts';

/** Number of commands for the latest incidents, besides those for whole namespaces. */
const SHOWN_COMMANDS = 3;

const secondText = (time: string): string => formatTime(Math.floor(Date.parse(time) / 1000) * 1000);

function timeText({ deletedAt, timeExact }: DeletedObject): string {
  return deletedAt === null ? 'unknown' : `${timeExact ? '' : '~'}${secondText(deletedAt)}`;
}

export function deletedText(
  report: K8sDeletedResult,
  { isVerbose, isFiltered }: { isVerbose: boolean; isFiltered: boolean },
): string {
  const { path, incidents, newestAt, sinceAt } = report;
  const count = incidents.reduce((sum, { objects }) => sum + objects.length, 0);
  const since = sinceAt === null ? '' : ` since ${secondText(sinceAt)}`;
  if (count === 0) {
    const end = newestAt === null ? '' : `; its last dated write is of ${secondText(newestAt)}`;
    const scope = report.earlier ? ' since its last compaction' : since;
    return (
      wrapped('', `${path} shows no ${isFiltered ? 'matching ' : ''}deletion${scope}${end}`, 2) +
      compactionLines(report)
    );
  }
  const names = [
    ...new Set(incidents.filter(({ wholeNamespace }) => wholeNamespace).map(({ namespace }) => namespace)),
  ];
  const among =
    names.length === 0
      ? ''
      : `, with the ${names.length > 1 ? 'namespaces' : 'namespace'} ${names.join(', ')}`;
  // Without a later dated write, a deletion can have any later time.
  const [newestMs, sinceMs] = [newestAt, sinceAt].map((time) => (time === null ? 0 : Date.parse(time)));
  const when = newestMs! < sinceMs! ? `, perhaps${since}` : since;
  const rows = incidents.flatMap((incident) => listRows(incident, isVerbose));
  const table = new Columns(rows);
  return [
    headLine(path, `${plural(count, 'object')} deleted${when}${among}`),
    table.head(),
    ...rows.map((row) => table.row(row)),
    commandLines(report, isVerbose),
    compactionLines(report),
  ].join('');
}

function listRows({ namespace, objects }: Incident, isVerbose: boolean): ReportEntry[] {
  const groups = isVerbose
    ? objects.map((object) => [object])
    : [...new Set(objects.map(({ kind }) => kind))].map((kind) =>
        objects.filter((object) => object.kind === kind),
      );
  return groups.map(([first, ...more]) => [
    { column: 'time', value: timeText(first!) },
    { column: 'namespace', value: namespace ?? '<none>' },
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
export function compactionLines({ compactRevision, oldestAt, live, earlier }: K8sDeletedResult): string {
  if (!earlier) return '';
  const time = oldestAt === null ? '' : `, about ${secondText(oldestAt)}`;
  const goal = earlier.needed
    ? 'what it has dropped, or with its name another namespace'
    : 'a namespace that was deleted earlier';
  const copy = live
    ? ' COPY is a stopped member, or a copy of this one: copy member/snap first, and then member/wal.'
    : '';
  const text = `The history is compacted up to revision ${compactRevision}${time}, so earlier deletions are not listed. If the next command cannot reach back that far, add an older backup or a data directory to its arguments.${copy} To rebuild ${goal}`;
  const [recover, extract] = earlier.next;
  const single = stepLines(
    'For one object, put its key after before-delete:, such as /registry/secrets/NAMESPACE/NAME',
  );
  const rest = stepLines('To list what was deleted before that', sh`etcdkit k8s deleted earlier.db`);
  return `${stepLines(text, recover)}  ${escapeControls(extract!)}\n${earlier.needed ? rest : single}`;
}

function commandLines({ incidents, live }: K8sDeletedResult, isVerbose: boolean): string {
  const restorable = incidents.filter(({ command }) => command !== null);
  // Objects can be applied only after their namespace and their definition.
  const isBasic = ({ wholeNamespace, namespace }: Incident): boolean => wholeNamespace || namespace === null;
  const others = restorable.filter((incident) => !isBasic(incident));
  // An uninstall deletes objects just before their namespace, and the command for the namespace lacks them.
  const shown = [
    ...restorable.filter(isBasic),
    ...others.filter(
      ({ namespace }, at) =>
        isVerbose ||
        at >= others.length - SHOWN_COMMANDS ||
        restorable.some((incident) => incident.wholeNamespace && incident.namespace === namespace),
    ),
  ];
  const lines = shown.map(({ namespace, wholeNamespace, objects, revision, compacted, command }) => {
    const lacksSome = others.some(
      (incident) => incident.namespace === namespace && incident.revision < revision,
    );
    const place = namespace === null ? 'outside of namespaces' : `in ${namespace}`;
    const isRepeated =
      shown.filter((incident) => incident.wholeNamespace && incident.namespace === namespace).length > 1;
    const what = wholeNamespace
      ? `the namespace ${namespace}${isRepeated ? ` as of ${timeText(objects[0]!)}` : ''}${lacksSome ? ', without what was deleted before it' : ''}`
      : `what was deleted ${place} ${objects[0]!.deletedAt === null ? `after revision ${revision}` : `since ${timeText(objects[0]!)}`}`;
    const wait =
      wholeNamespace && objects[0]!.endRevision === null
        ? 'It is still terminating: apply the manifests once it is gone'
        : undefined;
    return (
      stepLines(`To bring back ${compacted ? 'a part of ' : ''}${what}`, command!) +
      (wait ? stepLines(wait) : '')
    );
  });
  const recreated = incidents.filter(({ earlierCommand }) => earlierCommand !== null);
  const comparisons = recreated
    .filter((incident) => isVerbose || incident.wholeNamespace || incident === recreated.at(-1))
    .map(({ earlierCommand: command }) =>
      stepLines(
        'Some objects were created again, perhaps with other content. To write their old state',
        command!,
      ),
    );
  const hiddenCount = restorable.length - shown.length;
  const needsKeys = shown.some(
    ({ objects, command }) =>
      objects.some(({ encrypted }) => encrypted) && !command!.includes(flagText('encryption-config')),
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
    live && shown.length > 0 ? stepLines('Run that now: the next compaction drops these revisions') : '',
  ].join('');
}

/** Returns the rows of `table` and `fields`: one for each deleted object, with the revision and command of its incident. */
export function deletedEntries({ incidents }: K8sDeletedResult): ReportEntry[] {
  return incidents.flatMap(({ objects, revision, compacted, command }) =>
    objects.map((object): ReportEntry => [
      ...toEntry({ ...object, revisionBefore: revision, compacted, command }),
      { column: 'time', value: timeText(object) },
      { column: 'namespace', value: object.namespace ?? '<none>' },
      { column: 'kind', value: object.kind },
      { column: 'name', value: object.name },
      { column: 'revision', value: object.revision },
    ]),
  );
}
