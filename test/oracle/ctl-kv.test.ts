// Compares `ctl` with etcdctl 3.6 for the key commands and the global flags. docs/reference/ctl.md lists the intended differences.
// @needs etcd
import { test } from 'node:test';
import { type Grid, type GridRow, gridTests } from './ctl-grid.ts';
import { WHO, writeFiles } from './tls-clients.ts';

const FORMATS = [
  'simple',
  'json',
  'protobuf',
  'fields',
  'table',
  'simple --hex',
  'json --hex',
  'fields --hex',
];
/** etcdctl prints its usage text to stdout after an error in the command line. */
const USAGE = /^NAME:[^]*/;
/** etcdctl reports the failure of a watch's command without the word `Error`. */
const COMMAND_FAILED = /^Error: command.*/;

const inFormats = (...lines: string[]): string[] =>
  lines.flatMap((line) => FORMATS.map((format) => `-w ${format} ${line}`));
const txn = (input: string, flags = ''): GridRow => ({ args: `txn ${flags}`.trim(), input });
const misused = (args: string): GridRow => ({ args, mask: [USAGE] });
/** Returns a watch that ends after its first response, because its command fails. */
const watchOnce = (args: string): GridRow => ({ args: `${args} -- false`, mask: [COMMAND_FAILED] });

const KEYS: (GridRow | string)[] = [
  'put a 3',
  'put b 1',
  'put a/1 2',
  'put a/2 <é>&',
  'put b 0',
  { args: 'put bytes', input: '\x00\xff\n"\\\xc3' },
  { args: ['put', 'empty', ''] },
];

/** Rows that write 600 keys, which `get` reads in three pages. */
const MANY = Array.from({ length: 6 }, (_, batch) => {
  const puts = Array.from(
    { length: 100 },
    (_, at) => `put many/${(at * 7 + batch) % 10}/${batch}${at} ${at}\n`,
  );
  return txn(`\n${puts.join('')}\n\n`);
});

function testGrid(name: string, grid: Grid): void {
  for (const definition of gridTests(name, grid)) test(...definition);
}

testGrid('a sample of all key commands', {
  isSample: true,
  rows: [
    ...KEYS,
    ...MANY,
    ...['simple', 'json', 'protobuf', 'fields'].flatMap((format) => [
      `put a ${format} --prev-kv -w ${format}`,
      `get many/ --prefix -w ${format}`,
      txn('mod("a") > "0"\n\nget a --prefix\nput t 1 --prev-kv\ndel b --prev-kv\n\n\n', `-w ${format}`),
      watchOnce(`watch a --prefix --rev 1 --prev-kv -w ${format}`),
    ]),
    'del a --prefix --prev-kv',
    'compaction 5 --physical',
    'get a --rev 4',
    'watch a --rev 4 -w json',
    'put a 1 --lease 1234',
  ],
});

testGrid('put, del and compaction', {
  rows: [
    ...KEYS,
    ...inFormats('put a 4', 'put bytes --ignore-value --prev-kv', 'del missing'),
    ...FORMATS.flatMap((format) => ['put d/1 x', 'put d/2 y', `del d/ --prefix --prev-kv -w ${format}`]),
    ...[
      'put',
      'put a',
      'put a 1 2',
      'put a 1 --ignore-value',
      'put new --ignore-value',
      'put a 5 --ignore-lease',
    ],
    ...['xyz', '0x1', '-1', '8000000000000000', '', '00'].map((id) => `put a 1 --lease=${id}`),
    ...['put a 1 --lease 1 --ignore-lease', 'put -- -k -v', 'get -- -k', 'put a 6 -w yaml', 'get a'],
    { args: ['put', '', 'v'] },
    { args: 'put large', input: 'x'.repeat(1_600_000) },
    { args: 'put large', input: 'x'.repeat(2_200_000) },
    'put a 12345678901234567890 --max-request-bytes 10',
    ...['del', 'del a b c', 'del a b --prefix', 'del a --prefix --from-key', 'del a a/2 --range --prev-kv'],
    ...['del c --from-key --prev-kv', 'del b'],
    { args: ['del', ''] },
    { args: ['del', '', '--prefix', '--prev-kv'] },
    ...['', ' 1 2', ' x', ' 3', ' 3', ' 9999', ' 5 --physical -w json', ' -- -1'].map(
      (rest) => `compaction${rest}`,
    ),
  ],
});

testGrid('get', {
  rows: [
    ...KEYS,
    ...MANY,
    ...inFormats('get bytes', 'get missing', 'get a c --limit 2', 'get a --prefix --keys-only'),
    ...inFormats('get a --prefix --count-only', 'get a --from-key --print-value-only'),
    ...['KEY', 'create', 'MODIFY', 'VALUE', 'VERSION', 'size'].flatMap((target) =>
      ['', 'ASCEND', 'descend'].map(
        (order) => `get a b0 --sort-by=${target} --order=${order} --limit 3 -w json`,
      ),
    ),
    ...[63, 64, 65, 576, 599, 600, 601, -1].map((limit) => `get many/ --prefix --limit=${limit} -w json`),
    ...['min-mod', 'max-mod', 'min-create', 'max-create'].flatMap((bound) => [
      `get a --from-key --${bound}-rev 11 -w json`,
      `get a --from-key --${bound}-rev 11 --limit 100 -w fields`,
    ]),
    ...['3', '11', '-1', '99', '0x4'].map((revision) => `get a --from-key --rev=${revision} -w json`),
    ...[
      'get',
      'get a b c',
      'get b a -w json',
      'get a b --prefix',
      'get a --prefix --from-key',
      'get a --order up',
    ],
    ...['get a --keys-only --count-only', 'get a --consistency s', 'get a --consistency x'],
    ...['get a --min-mod-rev 3 --max-mod-rev 2', 'get a --min-create-rev 3 --max-create-rev 2'],
    ...[[], ['--prefix'], ['--from-key'], ['b']].map((rest) => ({ args: ['get', '', ...rest] })),
  ],
});

testGrid('txn', {
  rows: [
    ...KEYS,
    ...FORMATS.flatMap((format) => [
      txn('\nput a 1 --prev-kv\nget a --prefix --limit 2\ndel b --prev-kv\nput c 1\n\n\n', `-w ${format}`),
      txn('value("a") = "no"\n\n\n\n', `-w ${format}`),
    ]),
    ...['ver', 'version', 'c', 'create', 'm', 'mod', 'val', 'value', 'lease', 'size'].map((target, at) =>
      txn(`${target}("a/1") ${['=', '!=', '<', '>'][at % 4]} "2"\n\nget a/1\n\nget a/2\n\n`),
    ),
    ...['<', '>', '=', '!='].map((sign) => txn(`mod("a/1") ${sign} "4"\n\n\n\n`)),
    txn(
      'value("bytes") = "\\x00\\377\\n\\"\\\\\\xc3"\n  ver(`a`)  >  "0"  \n\nput "\\xfe\\u00e9 k" \'a "b\\n\'\n\n\n',
      '-i',
    ),
    txn(
      '\nget "\\xfe" --prefix\nget a --count-only\np "x y" ""\nput \xfd\xfc \xfb\nget \xfd --prefix\n\n\n',
      '-w json',
    ),
    txn('\r\nget a\r\n\r\n\r\n'),
    ...['', '\n', '\n\n', '\nget a\n\nget b', 'mod\n', 'mod("a") = "x"\n'].map((input) => txn(input, '-i')),
    ...['get', 'put a 1\nput a 2', 'get a --rev 999', 'put a "\\q"', 'del a b c', 'get a --order up'].map(
      (line) => txn(`\n${line}\n\n\n`),
    ),
    ...['list a', 'get a --none'].map((line) => ({ ...txn(`\n${line}\n\n\n`), isCodeOnly: true })),
    { ...txn('mod(a) = 1\n'), mask: [/; got.*/] },
    'txn a',
  ],
});

testGrid('watch', {
  rows: [
    ...KEYS,
    'del b',
    misused('watch a --from-key'),
    ...inFormats('watch a c --rev 1 --prev-kv').map(watchOnce),
    ...['watch b --rev 6', 'watch --prefix a/ --rev 2 --progress-notify'].map(watchOnce),
    { args: ['watch', '', '--prefix', '--rev=1', '--', 'false'], mask: [COMMAND_FAILED] },
    { ...watchOnce('watch --rev 1'), env: { ETCDCTL_WATCH_KEY: 'a', ETCDCTL_WATCH_RANGE_END: 'b' } },
    { args: 'watch a --rev 1 -- no-such-program', mask: [COMMAND_FAILED] },
    {
      args: [
        'watch',
        'b',
        'c',
        '--rev=1',
        '--',
        'sh',
        '-c',
        'env | grep -a ^ETCD_WATCH | sort; [ $ETCD_WATCH_EVENT_TYPE = \'"PUT"\' ]',
      ],
      mask: [COMMAND_FAILED],
    },
    { args: 'watch b --rev 1', until: /DELETE\nb\n\n/ },
    {
      args: 'watch -i',
      input: '\nget a\nwatch\nwatch a b --prefix\nwatch "a/" --prefix --rev 1 -- echo ran\n',
      until: /ran\nran\n/,
    },
    { args: 'watch -i -w json', input: 'watch a\nprogress\n', until: /Created.*\n/ },
    ...['', 'watch a\n', 'watch a --\n', 'watch --prefix\n', 'watch a --none\n'].map((input) => ({
      args: 'watch -i',
      input,
    })),
    ...['watch', 'watch a --', 'watch a b --prefix'],
    { args: 'watch a', env: { ETCDCTL_WATCH_KEY: 'b' } },
    { args: 'watch a', env: { ETCDCTL_WATCH_RANGE_END: 'b' } },
    'compaction 5',
    ...inFormats('watch a --rev 2', 'watch b a'),
  ],
});

testGrid('global flags and variables', {
  rows: [
    'put a 1',
    ...['--endpoints {endpoint} get a', 'get a --endpoints=127.0.0.1:0,{endpoint}', 'get a --endpoints='],
    ...['-wjson ge a', 'get a -w=fields --hex=false', 'get a --debug', 'get a --user root:secret'],
    'get a --dial-timeout 1s --command-timeout 1m --keepalive-time 0 --keepalive-timeout 1s',
    'get a --endpoints 127.0.0.1:0 --command-timeout 100ms',
    'get a --endpoints 127.0.0.1:0 --dial-timeout 100ms --user a:b',
    'get a --endpoints {endpoint} --insecure-transport=false --command-timeout 100ms',
    ...['get a --command-timeout 0', 'get a --cert=', 'get a --key=', 'get a --cacert='],
    ...['get a --cacert {folder}/missing', 'get a --max-recv-bytes 10'].map((args) => ({
      args,
      isCodeOnly: true,
    })),
    ...[
      'get a --none',
      'get a -x',
      'get a --limit',
      'get a --limit x',
      'get a --hex=x',
      'get a --dial-timeout 1',
    ].map(misused),
    ...['none', 'get --help', 'help get', '--help'].map((args) => ({ args, isCodeOnly: true })),
    {
      args: 'get a',
      env: { ETCDCTL_WRITE_OUT: 'fields', ETCDCTL_HEX: 'true', ETCDCTL_API: '3', ETCDCTL_USER: '' },
    },
    { args: 'get a', env: { ETCDCTL_KEYS_ONLY: 'true' } },
    { args: 'get a -w json', env: { ETCDCTL_WRITE_OUT: 'fields' }, isCodeOnly: true },
  ],
});

const CA = '--cacert={folder}/ca.crt';
const PAIR = '--cert={folder}/client-good.crt --key={folder}/client-good.key';

testGrid('TLS', {
  async prepare(folder) {
    const { cert, key, ca } = await writeFiles(folder);
    return {
      secure: WHO.good,
      args: [`--cert-file=${cert}`, `--key-file=${key}`, `--trusted-ca-file=${ca}`],
    };
  },
  rows: [
    `put a 1 ${CA} ${PAIR}`,
    `get a --endpoints={endpoint} ${CA} ${PAIR}`,
    `get a --endpoints={endpoint} --insecure-skip-tls-verify ${PAIR}`,
    {
      args: 'get a',
      env: {
        ETCDCTL_CACERT: '{folder}/ca.crt',
        ETCDCTL_CERT: '{folder}/client-good.crt',
        ETCDCTL_KEY: '{folder}/client-good.key',
      },
    },
    ...[CA, PAIR, '--endpoints={endpoint}'].map((flags) => `get a --command-timeout=200ms ${flags}`),
    ...[PAIR.split(' ')[0], PAIR.replace('good.key', 'named.key')].map((flags) => ({
      args: `get a --command-timeout=200ms ${flags}`,
      isCodeOnly: true,
    })),
  ],
});
