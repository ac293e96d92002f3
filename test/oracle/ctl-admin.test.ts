// Compares `ctl` with etcdctl 3.6 for the administrative commands. docs/reference/ctl.md lists the intended differences.
// @needs etcd
import { test } from 'node:test';
import { type Grid, type GridRow, gridTests } from './ctl-grid.ts';

const FORMATS = ['simple', 'json', 'fields', 'table', 'json --hex', 'fields --hex'];
const TOOK = /[\d.]+[µmÂ]+s\b|[\d.]+s\b/;
/** Padding and borders of a table, whose widths follow from masked cells. */
const PADDING = / +|-+/;
const REMAINING = /remaining\(\d+s\)|"ttl":\d+|"TTL" : \d+/;
/** The size of the file depends on the timing of commits. */
const SIZES =
  /[\d.]+ [kM]B, [\d.]+ [kM]B, \d+%|[\d.]+ kB \| +[\d.]+ kB \| +\d+%|"(dbSize|DBSize)(InUse)?" ?: ?\d+/;
/** The cluster version is set in the background, which also moves the raft index. */
const RAFT_INDEX = /false, \d+, \d+, \d+|false \| +\d+ \| +\d+ \| +\d+|"[rR]aft(Applied)?Index" ?: ?\d+/;
const STORAGE_VERSION =
  /(?<=\d, )(3\.\d\.0)?(?=, )|(?<= )3\.\d\.0(?= )|"storageVersion":"[^"]*",|"StorageVersion.*/;

const inFormats = (args: string, more: Partial<GridRow> = {}, formats = FORMATS): GridRow[] =>
  formats.map((format) => ({ ...more, args: `-w ${format} ${args}` }));
const inAllFormats = (...lines: string[]): GridRow[] =>
  lines.flatMap((args) => inFormats(args, {}, [...FORMATS, 'protobuf']));
/** Repeats a change in each format. `undo` restores the state. */
const changeInFormats = (args: string, undo: string): GridRow[] =>
  ['simple', 'json', 'fields', 'table', 'protobuf'].flatMap((format) => [
    { args: `-w ${format} ${args}` },
    { args: `-w ${format} ${undo}` },
  ]);
const grant = (name: string): GridRow => ({
  args: 'lease grant 600',
  capture: { name, pattern: /lease (\w+) granted/ },
});

const LEASES: (GridRow | string)[] = [
  ...inFormats('lease list'),
  grant('first'),
  ...inFormats('lease list'),
  ...inFormats('lease timetolive {first} --keys', { mask: [REMAINING] }, ['simple', 'json']),
  'put é"<k> v --lease {first}',
  ...inFormats('lease timetolive {first} --keys', { mask: [REMAINING] }),
  { args: 'lease timetolive {first}', mask: [REMAINING] },
  ...inFormats('lease keep-alive --once {first}'),
  { args: 'lease keep-alive {first}', until: /\n/ },
  'lease revoke {first}',
  'lease revoke {first}',
  'lease keep-alive {first}',
  'lease keep-alive {first} -w json',
  'lease keep-alive {first} --once',
  ...inFormats('lease timetolive 7b'),
  'lease timetolive -- -7B',
  ...['json', 'fields', 'table'].flatMap((format) => [grant('next'), `lease revoke {next} -w ${format}`]),
  ...inFormats('lease grant 600', { mask: [/"ID" ?: ?\w+|^lease \w{16}/] }),
  ...['', ' x', ' 1 2', ' 9223372036854775808', ' 9000000001'].map((rest) => `lease grant${rest}`),
  ...['revoke', 'timetolive', 'keep-alive'].flatMap((verb) => [`lease ${verb}`, `lease ${verb} 0x1`]),
  'lease revoke 8000000000000000',
  'lease list --endpoints 127.0.0.1:0 --user a:b --dial-timeout 50ms',
];

const MEMBERS: (GridRow | string)[] = [
  ...inFormats('member list', { mask: [PADDING] }),
  { args: 'member list --consistency s', capture: { name: 'self', pattern: /^(\w+),/ } },
  { args: 'member list --consistency x', mask: [/".*"/] },
  ...[
    '',
    ' a',
    ' a http://b:1 c',
    ' a --peer-urls b',
    ' a --peer-urls http://b',
    ' a --peer-urls http://127.0.0.1:2380',
  ].map((rest) => `member add${rest}`),
  ...['remove', 'promote', 'update --peer-urls http://a:1'].flatMap((verb) =>
    ['', ' xyz', ' +1', ' 10000000000000000', ' 1'].map((id) => `member ${verb}${id}`),
  ),
  'member update {self}',
  ...inAllFormats('move-leader {self}'),
  'member promote {self}',
  'move-leader',
  'move-leader x',
  'move-leader 1',
  ...inFormats('member update {self} --peer-urls http://127.0.0.1:2380'),
];

const MAINTENANCE: (GridRow | string)[] = [
  'put a 1',
  'put a 2',
  ...inFormats('endpoint health', { mask: [TOOK, PADDING] }),
  ...inFormats('endpoint status', { mask: [SIZES, RAFT_INDEX, STORAGE_VERSION, PADDING] }),
  ...inAllFormats('endpoint hashkv', 'alarm list'),
  'endpoint hashkv --cluster --rev 2',
  'endpoint hashkv --rev 99',
  'endpoint hashkv --rev 99 -w json',
  'endpoint hashkv --rev 99 -w table',
  'endpoint health -w protobuf',
  'endpoint status -w protobuf',
  ...[
    'endpoint health',
    'endpoint status -w json',
    'endpoint status --cluster',
    'defrag',
    'move-leader 1',
    'snapshot save {folder}/none',
  ].map((args): GridRow => ({
    args: `${args} --endpoints 127.0.0.1:0 --command-timeout 50ms`,
    isCodeOnly: /^(move|snap)/.test(args),
  })),
  { args: 'defrag', mask: [TOOK] },
  { args: 'defrag --endpoints=:{port}', mask: [TOOK] },
  { args: 'defrag --cluster -w json', mask: [TOOK] },
  'snapshot save {folder}/backup.db',
  'snapshot save {folder}/backup.db -w json',
  { args: 'snapshot save {folder}/absent/backup.db', isCodeOnly: true },
  'snapshot save x --endpoints a:1,b:1',
  'snapshot save',
  'alarm list x',
  'alarm disarm x',
  ...inFormats('alarm disarm', {}, ['simple', 'json', 'protobuf', 'table']),
  'version',
  'version x -w json',
];

const DOWNGRADES: (GridRow | string)[] = [
  // A row with `status` makes the grid wait for the version of the cluster.
  'auth status',
  ...inAllFormats('downgrade validate 3.5'),
  ...['', ' 3.4', ' 3.6', ' x', ' 3.5 3.5'].flatMap((rest) => [
    `downgrade validate${rest}`,
    `downgrade enable${rest}`,
  ]),
  { args: ['downgrade', 'enable', ''] },
  'downgrade cancel',
  'downgrade enable 3.5',
  // The version of the cluster now changes in the background.
  { args: 'downgrade cancel x', mask: [/3\.[56]/] },
];

const OVERFLOW: GridRow = { args: 'put big', input: 'x'.repeat(1_200_000) };
const ALARMS: (GridRow | string)[] = [
  OVERFLOW,
  ...inAllFormats('alarm list'),
  ...inFormats('endpoint health', { mask: [TOOK] }, ['simple', 'json', 'fields']),
  ...inFormats('alarm disarm', {}, ['simple', 'json', 'protobuf']).flatMap((row) => [
    OVERFLOW,
    row,
    'alarm list',
  ]),
];

const RANGES = ['a', 'a c', 'p/ --prefix', 'z --from-key', 'é<', 'a b c'].map((text) => text.split(' '));
const ACCESS: (GridRow | string)[] = [
  ...inAllFormats('auth status', 'role list'),
  'auth enable',
  ...changeInFormats('role add r', 'role delete r'),
  ...changeInFormats('user add u --no-password', 'user delete u'),
  'role add r',
  'role add r',
  'user add u:p:q',
  ...changeInFormats('user grant-role u r', 'user revoke-role u r'),
  ...changeInFormats('role grant-permission r read k', 'role revoke-permission r k'),
  'user grant-role u r',
  ...[...RANGES, [''], ['', '--prefix']].map((range, at): GridRow => ({
    args: ['role', 'grant-permission', 'r', ['read', 'Write', 'READWRITE'][at % 3]!, ...range],
  })),
  ...inAllFormats('role get r', 'user get u', 'user get u --detail', 'user list'),
  ...[...RANGES, ['', 'x'], ['', '--from-key'], ['none']].map((range): GridRow => ({
    args: ['role', 'revoke-permission', 'r', ...range],
  })),
  ...[
    'all k',
    'read',
    'read a b --prefix',
    'read a b --from-key',
    'read a --prefix --from-key',
    'read b a',
  ].map((rest) => `role grant-permission r ${rest}`),
  ...['add', 'delete', 'get', 'list x', 'revoke-permission r', 'get none'].map((rest) => `role ${rest}`),
  ...['add', 'add :p', 'delete', 'get', 'list x', 'passwd', 'grant-role u', 'revoke-role u', 'get none'].map(
    (rest) => `user ${rest}`,
  ),
  ...['enable', 'disable', 'status'].map((verb) => `auth ${verb} x`),
  'user add a:b --new-user-password c',
  { args: 'user add root --interactive=false', input: ' first word\n' },
  'auth enable',
  'user list',
  'auth status --user root:first',
  'role get root --user root:first',
  'role list -w fields --user a:b --password c',
  { args: 'endpoint health --user u:p:q', mask: [TOOK] },
  'endpoint health --user u:wrong -w json',
  'endpoint status --user u:wrong',
  { args: 'endpoint status --cluster --user u:wrong', isCodeOnly: true },
  'defrag --cluster --user u:wrong',
  { args: 'snapshot save {folder}/denied.db --user u:p:q', isCodeOnly: true },
  { args: 'user passwd root --interactive=false --user root:first', input: 'second' },
  'auth disable --user root:first',
  'auth disable --user root:second',
  'auth status',
];

const LEASE_ID = /(?<=[le]\/)[\da-f]+|"[lL]ease" ?: ?\w+|"key":"[^"]+"/;
const CONTESTS: (GridRow | string)[] = [
  ...['simple', 'json', 'fields'].flatMap((format): GridRow[] =>
    ['lock l', 'elect e me'].map((args) => ({
      args: `${args} -w ${format}`,
      until: /\n.*\n$|\}\n/,
      mask: [LEASE_ID],
    })),
  ),
  {
    args: ['lock', 'l', '--ttl=0', '--', 'sh', '-c', 'echo $ETCD_LOCK_KEY $ETCD_LOCK_REV; exit 7'],
    mask: [LEASE_ID],
  },
  { args: ['lock', 'l', '--', 'sh', '-c', 'kill $$'], isCodeOnly: true },
  // `until` gives the command its own process, which receives the signals.
  {
    args: ['lock', 'l', '--', 'sh', '-c', 'kill $PPID; sleep 0.1; kill $PPID; sleep 0.1; echo held'],
    until: /never/,
  },
  { args: 'lock l no-such-program', isCodeOnly: true },
  'lock l echo held',
  'get l --prefix -w json',
  'put e/1 leader',
  ...['simple', 'json', 'fields'].map((format): GridRow => ({
    args: `elect -l e -w ${format}`,
    until: /leader\n|\}\n|Count.*\n/,
  })),
  ...['lock', 'elect', 'elect e', 'elect e a -l', 'elect e a b'],
];

const SAMPLE: (GridRow | string)[] = [
  grant('lease'),
  'lease keep-alive --once {lease} -w json',
  'lease revoke {lease}',
  'member list -w json',
  'endpoint hashkv -w json',
  { args: 'defrag --cluster', mask: [TOOK] },
  'snapshot save {folder}/backup.db',
  'role add r -w json',
  'lock l echo held',
];

function testGrid(name: string, grid: Grid): void {
  for (const definition of gridTests(name, grid)) test(...definition);
}

testGrid('one command of each service', { rows: SAMPLE, isSample: true });
testGrid('leases', { rows: LEASES });
testGrid('members', { rows: MEMBERS });
testGrid('maintenance', { rows: MAINTENANCE });
testGrid('downgrades', { rows: DOWNGRADES });
testGrid('alarms', { rows: ALARMS, serverArgs: ['--quota-backend-bytes=1000000'] });
testGrid('users and roles', { rows: ACCESS, serverArgs: ['--bcrypt-cost=4'] });
testGrid('locks and elections', { rows: CONTESTS });
