/** Formats the report of `k8s deleted`: the deletions by time, namespace and kind, and the commands that undo them. */
import { joinWithAnd, plural } from '../../base/text/humanize.ts';
import { formatTime } from '../../base/text/time.ts';
import { flagText } from '../../ui/flags.ts';
import { Columns } from '../../ui/print/columns.ts';
import { headLine, stepLines, wrapped } from '../../ui/print/text.ts';
import { type ReportEntry, toEntry } from '../../ui/report-entry.ts';
import type { K8sDeletedResult } from './deleted.ts';
import { type DeletedObject, hasContainer, type Incident } from './incidents.ts';

/** Number of commands for the latest incidents, besides those for namespaces and cluster-wide objects. */
const SHOWN_COMMANDS = 3;

const secondText = (time: string): string => formatTime(Math.floor(Date.parse(time) / 1000) * 1000);

function timeText({ deletedAt, timeExact }: DeletedObject): string {
  return deletedAt === null ? 'unknown' : `${timeExact ? '' : '~'}${secondText(deletedAt)}`;
}

export function deletedText(
  report: K8sDeletedResult,
  { isVerbose, isFiltered }: { isVerbose: boolean; isFiltered: boolean },
): string {
  const { path, incidents } = report;
  if (incidents.length === 0)
    return wrapped('', describeNone(report, isFiltered), 2) + backupLines(report) + compactionLines(report);
  const allRows = incidents.flatMap((incident) => listRows(incident, isVerbose));
  const rows = allRows.map((row) => row.filter(({ column }) => hasTimes(report) || column !== 'time'));
  const table = new Columns(rows);
  return [
    headLine(path, summarize(report)),
    table.head(),
    ...rows.map((row) => table.row(row)),
    commandLines(report, isVerbose),
    hasTimes(report) ? backupLines(report) : stepLines(describeAge(report)),
    compactionLines(report),
  ].join('');
}

function describeAge({ path, missingFrom, laterVersionCount }: K8sDeletedResult): string {
  if (laterVersionCount === 0)
    return `Each object is only as new as ${path}, because no WAL of ${missingFrom} reaches back to it`;
  const found = `The WAL of ${missingFrom} has the last version of ${plural(laterVersionCount, 'object')}`;
  return `${found}, but a gap or a restore lies between ${path} and that WAL. An object that was last written in between is only as new as the backup, or is not listed`;
}

const hasTimes = ({ missingFrom, continuous }: K8sDeletedResult): boolean =>
  missingFrom === null || continuous;

const sinceText = ({ sinceAt }: K8sDeletedResult): string =>
  sinceAt === null ? '' : ` since ${secondText(sinceAt)}`;

/** Whether the list begins at a backup, and not at a time. */
const beginsAtBackup = ({ path, missingFrom, continuous, sinceAt }: K8sDeletedResult): boolean =>
  continuous && sinceAt === null && path !== missingFrom;

/** Returns where the list of a rebuilt history begins. That is after the time asked for if the WAL is too short. */
function startText(report: K8sDeletedResult, backup: string): string {
  if (beginsAtBackup(report)) return ` since ${backup}`;
  return report.next.length > 0 ? ` since revision ${report.compactRevision}` : sinceText(report);
}

/** A backup can have been taken between the deletion and the search for it. */
function backupLines(report: K8sDeletedResult): string {
  if (!beginsAtBackup(report)) return '';
  return stepLines(
    `For deletions before that backup, pass the folder of backups and a time, such as ${flagText('since')} 1d`,
  );
}

function describeNone(report: K8sDeletedResult, isFiltered: boolean): string {
  const { path, missingFrom, newestAt, next } = report;
  const matching = isFiltered ? 'matching ' : '';
  if (missingFrom !== null && report.continuous)
    return `${missingFrom} shows no ${matching}deletion${startText(report, path)}`;
  if (missingFrom !== null) return `${path} has no ${matching}object that ${missingFrom} lacks`;
  const end = newestAt === null ? '' : `; its last dated write is of ${secondText(newestAt)}`;
  return `${path} shows no ${matching}deletion${next.length > 0 ? ' since its last compaction' : sinceText(report)}${end}`;
}

function summarize(report: K8sDeletedResult): string {
  const { path, incidents, missingFrom, newestAt, sinceAt } = report;
  const all = incidents.flatMap(({ objects }) => objects);
  const listed = hasTimes(report) ? all : all.filter(({ existsAgain }) => !existsAgain);
  const names = [...new Set(listed.filter(({ kind }) => kind === 'Namespace').map(({ name }) => name))];
  const among =
    names.length === 0
      ? ''
      : `, with the ${names.length > 1 ? 'namespaces' : 'namespace'} ${joinWithAnd(names)}`;
  const count = plural(listed.length, 'object');
  if (missingFrom !== null && report.continuous)
    return `${count} deleted${path === missingFrom ? '' : ` in ${missingFrom}`}${startText(report, 'then')}${among}`;
  if (missingFrom !== null) return `${count} that ${missingFrom} lacks${among}`;
  // Without a later dated write, a deletion can have any later time.
  const [newestMs, sinceMs] = [newestAt, sinceAt].map((time) => (time === null ? 0 : Date.parse(time)));
  return `${count} deleted${newestMs! < sinceMs! ? ', perhaps' : ''}${sinceText(report)}${among}`;
}

function listRows({ wholeNamespace, objects }: Incident, isVerbose: boolean): ReportEntry[] {
  const groups = Map.groupBy(objects, (object) =>
    isVerbose ? object : `${object.resource} ${object.namespace}`,
  );
  return [...groups.values()].map(([first, ...more]) => {
    const { namespace, kind, name, existsAgain } = first!;
    const suffix = existsAgain ? ' (exists again)' : '';
    return [
      { column: 'time', value: timeText(first!) },
      { column: 'namespace', value: namespace ?? (wholeNamespace ? name : '<none>') },
      { column: 'kind', value: kind },
      { column: 'name', value: name + (more.length > 0 ? ` and ${more.length} more` : suffix) },
    ];
  });
}

/** Points to an older backup for an incident that is compacted, or for a time before the compaction. */
export function compactionLines({ compactRevision, oldestAt, next }: K8sDeletedResult): string {
  if (next.length === 0) return '';
  const time = oldestAt === null ? '' : `, about ${secondText(oldestAt)}`;
  const text = `The history is compacted up to revision ${compactRevision}${time}. Read what was deleted before that from an older backup`;
  return stepLines(text, next[0]);
}

/** Returns the incidents with objects that only manifests bring back. */
function listExtractable({ incidents, rangeDeletions }: K8sDeletedResult): Incident[] {
  const revisions = new Set<number | null>(rangeDeletions.map(({ revision }) => revision));
  const needsManifest = ({ generated, existsAgain, endRevision }: DeletedObject): boolean =>
    !generated && !existsAgain && !revisions.has(endRevision);
  const isCovered = ({ objects }: Incident): boolean => revisions.size > 0 && !objects.some(needsManifest);
  return incidents.filter((incident) => incident.command !== null && !isCovered(incident));
}

function rangeLines({ rangeDeletions }: K8sDeletedResult): string[] {
  const steps = rangeDeletions.map(({ revision, keyCount, command }) =>
    stepLines(
      `Revision ${revision} deleted ${keyCount} keys in etcd itself. To write them back with their uids and addresses`,
      command,
    ),
  );
  const restart = 'Then restart each kube-apiserver, so that it rebuilds its caches and its allocations';
  return steps.length > 0 ? [...steps, stepLines(restart)] : [];
}

/** Returns the incidents whose command is printed, in the order in which to run them. */
function selectShown(report: K8sDeletedResult, isVerbose: boolean): Incident[] {
  const restorable = listExtractable(report);
  // Objects can be applied only after their namespace and their definition.
  const namespaces = restorable.filter(({ wholeNamespace }) => wholeNamespace);
  const clusterWide = restorable.filter(({ namespace }) => namespace === null);
  const others = restorable.filter(({ wholeNamespace, namespace }) => !wholeNamespace && namespace !== null);
  const hiddenCount = isVerbose || !hasTimes(report) ? 0 : others.length - SHOWN_COMMANDS;
  // An uninstall deletes objects just before their namespace, and the command for the namespace lacks them.
  const names = new Set(namespaces.map(({ namespace }) => namespace));
  const isUninstall = ({ namespace }: Incident): boolean => names.has(namespace);
  return [
    ...namespaces,
    ...clusterWide,
    ...others.filter((incident, at) => at >= hiddenCount || isUninstall(incident)),
  ];
}

/** The facts about the shown incidents of one namespace. */
interface NamespaceIncidents {
  /** Number of deletions of the namespace itself. */
  wholeCount: number;
  /** Lowest revision of the other incidents. */
  partRevisionMin: number;
}

function summarizeNamespaces(shown: readonly Incident[]): Map<string | null, NamespaceIncidents> {
  const namespaces = new Map<string | null, NamespaceIncidents>();
  for (const { namespace, wholeNamespace, revision } of shown) {
    const facts = namespaces.getOrInsert(namespace, { wholeCount: 0, partRevisionMin: Infinity });
    if (wholeNamespace) facts.wholeCount++;
    else facts.partRevisionMin = Math.min(facts.partRevisionMin, revision);
  }
  return namespaces;
}

function describeIncident(
  incident: Incident,
  siblings: NamespaceIncidents,
  report: K8sDeletedResult,
): string {
  const { namespace, wholeNamespace, definition, objects, revision } = incident;
  const first = objects[0]!;
  if (definition !== null) return `the CRD ${definition}${objects.length > 1 ? ' with its objects' : ''}`;
  if (!wholeNamespace) {
    const place = namespace === null ? 'outside of namespaces' : `in ${namespace}`;
    if (!hasTimes(report)) return `what is missing ${place}`;
    return `what was deleted ${place} ${first.deletedAt === null ? `after revision ${revision}` : `since ${timeText(first)}`}`;
  }
  const isRepeated = siblings.wholeCount > 1;
  const lacksSome = siblings.partRevisionMin < revision;
  return `the namespace ${namespace}${isRepeated ? ` as of ${timeText(first)}` : ''}${lacksSome ? ', without what was deleted before it' : ''}`;
}

function commandLines(report: K8sDeletedResult, isVerbose: boolean): string {
  const { incidents, live } = report;
  const shown = selectShown(report, isVerbose);
  const lines = rangeLines(report);
  const lacksKeys = ({ objects, command }: Incident): boolean =>
    objects.some(({ encrypted }) => encrypted) && !command!.includes(flagText('encryption-config'));
  if (shown.some(lacksKeys))
    lines.push(
      stepLines(
        `Some objects are encrypted: add ${flagText('encryption-config')} with the file of the API server`,
      ),
    );
  const namespaces = summarizeNamespaces(shown);
  for (const incident of shown) {
    const siblings = namespaces.get(incident.namespace)!;
    const part = incident.compacted ? 'a part of ' : '';
    lines.push(
      stepLines(`To bring back ${part}${describeIncident(incident, siblings, report)}`, incident.command!),
    );
    if (hasContainer(incident) && incident.objects[0]!.endRevision === null)
      lines.push(stepLines('It is still terminating: apply the manifests once it is gone'));
  }
  const recreated = incidents.filter(({ earlierCommand }) => earlierCommand !== null);
  const comparison = 'Some objects were created again, perhaps with other content. To write their old state';
  for (const incident of recreated)
    if (isVerbose || hasContainer(incident) || incident === recreated.at(-1))
      lines.push(stepLines(comparison, incident.earlierCommand!));
  const hiddenCount = listExtractable(report).length - shown.length;
  if (hiddenCount > 0)
    lines.push(
      stepLines(`${flagText('verbose')} prints the commands for ${plural(hiddenCount, 'earlier incident')}`),
    );
  if (live && shown.length + report.rangeDeletions.length > 0)
    lines.push(stepLines('Run that now: the next compaction drops these revisions'));
  return lines.join('');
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
