/** The `drill` command. */
import { escapeControls } from '../../base/text/go-text.ts';
import { plural } from '../../base/text/humanize.ts';
import { DRILL_FLAGS, drillEntry, runDrill } from './options.ts';
import type { DrillReport } from './drill.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import type { ExitStatus } from '../../ui/exit.ts';
import { choosePrinter, formatOf } from '../../ui/print/printer.ts';
import { labeledLine } from '../../ui/print/text.ts';
import { writeVerdicts } from '../../ui/print/verdict-colours.ts';

export const drill = defineCommand({
  name: 'drill',
  summary: 'Restore a backup, start a server on it, and read every key',
  detail:
    'Restores the input as one member on loopback, without a revision bump and with authentication off. Starts a server on it, reads every key through the API, and compares their hash with that of the stored keys. Prints the time that the recovery took. Of a folder of backups, the newest is used. The member is written to TMPDIR and removed, unless -o is given. The input is not changed. While the server runs, every user of this host can read its keys.',
  operands: { usage: '<file|dir>', min: 1, max: 1, upstream: 'own' },
  flags: DRILL_FLAGS,
  examples: [
    ['drill backup.db', 'use the bundled server'],
    [
      'drill s3://backups/etcd/ --etcd /usr/local/bin/etcd',
      'start real etcd on the newest backup in a bucket',
    ],
    ['drill backup.db -o drill.etcd', 'keep the data directory'],
  ],
  run,
});

async function run(call: CommandCall<typeof DRILL_FLAGS>): Promise<ExitStatus> {
  const print = choosePrinter(call);
  const report = await runDrill(call.operands[0]!, call, await call.context());
  if (formatOf(call) === 'simple') writeVerdicts(call, drillText(report));
  else print({ entries: [drillEntry(report)] });
  return 'good';
}

const seconds = (tookMs: number): string => `${(tookMs / 1000).toFixed(1)}s`;

function drillText(report: DrillReport): string {
  const { path, server, revision, keyCount, hash, alarms, notes, output, restoreMs, startMs } = report;
  const limits = [
    ...(report.isLossy ? ['data is lost or uncertain'] : []),
    ...alarms.map((alarm) => `alarm ${alarm} is active`),
  ];
  const times = `restore ${seconds(restoreMs)}, start ${seconds(startMs)}`;
  return [
    `${escapeControls(path)}: COMES UP${limits.length > 0 ? `, but ${limits.join(', and ')}` : ''}\n`,
    labeledLine('server', server),
    labeledLine(
      'read',
      `${plural(keyCount, 'key')} at revision ${revision}; hash ${hash.slice(0, 16)} matches`,
    ),
    ...notes.map((note) => labeledLine('origin', note)),
    labeledLine('recovery', `${seconds(restoreMs + startMs)} (${times})`),
    output === undefined ? '' : labeledLine('kept', `${output}, with authentication off`),
  ].join('');
}
