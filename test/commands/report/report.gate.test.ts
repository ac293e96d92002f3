import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { cpSync, existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { ALARM_TYPE, alarmMember } from '../../../src/format/proto/rpcpb.ts';
import { plainContext } from '../../../src/context.ts';
import { type ReportOptions, report } from '../../../src/commands/report/report.ts';
import type { DuResult } from '../../../src/commands/du/du.ts';
import type { VerifyResult } from '../../../src/commands/verify/result.ts';
import { buildDatabase, deletion, type Pair, put, sealed, text } from '../../store/database-builder.ts';
import { runCommand } from '../../support/command.ts';
import { fixture, memberDir } from '../../support/fixtures.ts';
import { expectedKeys, kubernetesDatabase, storedValues } from '../../support/kubernetes.ts';
import { copyMember } from '../../support/member-copy.ts';
import { scratch } from '../../support/scratch.ts';
import { hostTree } from '../../support/host-trees.ts';

const PAGE = 4096;
const folder = scratch({ after });
const [BEFORE, AFTER] = [kubernetesDatabase('k8s-small'), kubernetesDatabase('k8s-small-after')];
let fileCount = 0;

function fileOf(bytes: Uint8Array): string {
  const path = join(folder, `input-${fileCount++}`);
  writeFileSync(path, bytes);
  return path;
}

const backupOf = (records: Pair[]): string => fileOf(sealed(buildDatabase({ records })));
const DAMAGED = fileOf(readFileSync(AFTER).fill(0, 101 * PAGE, 102 * PAGE));

/** Returns a report with all names, unless they are hidden. redaction.test.ts has the default. */
async function htmlOf(
  path: string,
  { other, ...options }: Partial<ReportOptions> & { other?: string } = {},
): Promise<string> {
  const { output = join(folder, `report-${fileCount++}.html`) } = options;
  await report(
    [path].concat(other ?? []),
    { showKeys: !options.hideKeys, ...options, output },
    plainContext(),
  );
  return readFileSync(output, 'utf8');
}

const unescaped = (html: string): string =>
  html.replaceAll(/&#(\d+);/g, (_, code: string) => String.fromCharCode(Number(code)));

/** Returns the cells of a table's body, with figures as exact numbers. */
function tableOf(html: string, id: string): Array<Array<string | number>> {
  const [, body] = new RegExp(`<table id="${id}">.*?<tbody>(.*?)</tbody>`).exec(html) ?? [];
  assert.ok(body, `there is no table ${id}`);
  return body
    .split('</tr>')
    .slice(0, -1)
    .map((row) =>
      Array.from(row.matchAll(/<t[hd][^>]*>(?:<data value="(\d+)"|([^<]*))/g), ([, figure, label]) =>
        figure === undefined ? unescaped(label!) : Number(figure),
      ),
    );
}

/** Returns the value of a fact, and its note. */
function factOf(html: string, label: string): string[] | undefined {
  const [, values] = new RegExp(`<dt>${label}</dt>(.*?)</div>`).exec(html) ?? [];
  return values
    ?.split('</dd>')
    .slice(0, -1)
    .map((value) => unescaped(value.replaceAll(/<[^>]*>/g, '')));
}

async function jsonOf<T>(...args: string[]): Promise<T> {
  return JSON.parse((await runCommand([...args, '-w', 'json'])).stdout) as T;
}

const sum = (figures: Array<string | number | undefined>): number =>
  figures.reduce<number>((total, figure) => total + Number(figure), 0);

const INPUTS = {
  'a backup': AFTER,
  'a damaged backup': DAMAGED,
  'a backup with a damaged meta page': fileOf(readFileSync(AFTER).fill(1, PAGE + 60, PAGE + 64)),
  'an archive': fileOf(gzipSync(readFileSync(BEFORE))),
  'a data directory': copyMember(folder, memberDir('3.6'), 'member'),
};

for (const [name, path] of Object.entries(INPUTS)) {
  test(`shows the figures of verify, du and db pages for ${name}`, async () => {
    const html = await htmlOf(path);
    const verified = (await jsonOf<VerifyResult>('snapshot', 'verify', path)).inputs[0]!;
    assert.ok(html.includes(`<strong>${verified.verdict.toUpperCase()}`));
    const { revision, keyCount, recordCount, leaseCount, memberCount } = verified.facts;
    const facts = {
      revision,
      keys: keyCount,
      records: recordCount,
      leases: leaseCount,
      members: memberCount,
    };
    for (const [fact, value] of Object.entries(facts))
      assert.equal(
        new RegExp(`<dt>${fact}</dt><dd><data value="(\\d+)">`).exec(html)?.[1],
        value?.toString(),
        fact,
      );
    assert.deepEqual(
      Array.from(html.matchAll(/<div><code>([^<]+)/g), ([, code]) => code!).sort(),
      verified.findings.map(({ code }) => code).sort(),
    );

    for (const by of name === 'a data directory' ? ['prefix'] : ['prefix', 'kind', 'namespace']) {
      const { rows, total, parts } = await jsonOf<DuResult>('du', path, '--by', by);
      const shown = tableOf(html, `space-${by}`);
      assert.deepEqual(
        shown.slice(0, 20),
        rows
          .slice(0, 20)
          .map((row) => [
            row.name || '(no prefix)',
            row.sizeBytes,
            row.liveBytes,
            row.historyBytes,
            row.keyCount,
            row.recordCount,
          ]),
      );
      assert.equal(sum(shown.map((row) => row[1])), total.sizeBytes);
      assert.deepEqual(
        tableOf(html, 'parts'),
        parts.map((part) => [part.name, part.sizeBytes]),
      );
    }

    const busiest = await jsonOf<DuResult>('du', path, '--top', '10', '--top-by', 'revisions');
    assert.deepEqual(
      tableOf(html, 'busiest-keys').map((row) => row.slice(1)),
      busiest.rows.map((row) => [row.recordCount, row.sizeBytes, row.liveBytes]),
    );
    assert.equal(tableOf(html, 'busiest-keys')[0]![0], busiest.rows[0]!.name);

    const largest = await jsonOf<DuResult>('du', path, '--top', '10');
    assert.deepEqual(
      tableOf(html, 'largest-keys').map((row) => row[2]),
      largest.rows.map((row) => row.sizeBytes),
    );
    assert.equal(tableOf(html, 'largest-keys')[0]![0], largest.rows[0]!.name);

    const { total: written } = await jsonOf<DuResult>('du', path, '--top', '1', '--top-by', 'churn');
    const bins = tableOf(html, 'write-bins');
    assert.equal(sum(bins.flatMap((bin) => bin.slice(1, 3))), written.recordCount);
    assert.equal(sum(bins.map((bin) => bin[3])), written.sizeBytes);

    const counts: Record<string, number> = {};
    const pages = await jsonOf<Array<{ page: number; kind: string }>>('db', 'pages', path);
    const { pageCount } = await jsonOf<{ pageCount: number }>('db', 'info', path);
    for (const [at, { page, kind }] of pages.entries()) {
      counts[kind] = (counts[kind] ?? 0) + 1;
      // The list has no rows for the pages that follow a long page.
      const restCount = (pages[at + 1]?.page ?? pageCount) - page - 1;
      const rest = ['lost', 'unreached'].includes(kind) ? kind : 'overflow';
      if (restCount > 0) counts[rest] = (counts[rest] ?? 0) + restCount;
    }
    assert.deepEqual(Object.fromEntries(tableOf(html, 'page-kinds')), counts);
  });
}

test('sums a namespace whose keys lie among those of 30,000 others', async () => {
  const records = Array.from({ length: 30_300 }, (_, i) =>
    put(i + 2, `/registry/pods/${i % 101 === 0 ? 'large' : i}/${i}`),
  );
  const [largest] = tableOf(await htmlOf(backupOf(records)), 'space-namespace');
  assert.deepEqual([largest![0], largest![4]], ['large', 300]);
});

test('counts each write in the bar of its revision', async () => {
  const records = Array.from({ length: 121 }, (_, i) => put(i + 2, `key-${i}`));
  const bins = tableOf(await htmlOf(backupOf([...records, deletion(123, 'key-0')])), 'write-bins');
  assert.deepEqual(
    [bins[0]!.slice(0, 3), bins.at(-1)!.slice(0, 3), bins.length],
    [['2–4', 3, 0], ['122–123', 1, 1], 41],
  );
});

const START_MS = Date.parse('2026-03-02T09:00:00Z');

function renewal(main: number, second: number, node = 'a'): Pair {
  const spec = { renewTime: new Date(START_MS + 1000 * second).toISOString() };
  const value = JSON.stringify({ apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata: {}, spec });
  return put(main, `/registry/leases/kube-node-lease/${node}${main}`, { value });
}

test('shows a burst of writes at its time, despite old times in objects and a wrong clock', async () => {
  const old = JSON.stringify({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { creationTimestamp: '2020-01-01T00:00:00Z' },
  });
  const records = [put(2, '/registry/pods/a/old', { value: old })];
  for (let second = 0; second < 600; second += 10) {
    records.push(renewal(records.length + 2, second));
    if (second === 100) records.push(renewal(records.length + 2, 90_000, 'wrong'));
    for (let i = 0; second === 300 && i < 500; i++)
      records.push(put(records.length + 2, `/registry/secrets/a/${i}`));
  }
  const html = await htmlOf(backupOf(records));
  const bins = tableOf(html, 'write-bins');
  assert.deepEqual(
    [bins.length, bins[0]![0], bins.at(-1)![0]],
    [60, '2026-03-02T09:00:00Z', '2026-03-02T09:09:50Z'],
  );
  assert.deepEqual(bins[30]!.slice(0, 2), ['2026-03-02T09:05:00Z', 501]);
  assert.equal(sum(bins.map((bin) => bin[1])), records.length);
  assert.equal(factOf(html, 'last write of Kubernetes')?.[0], '2026-03-02T09:09:50Z');
  assert.doesNotMatch(html, /without a time/);
});

test('says how many writes follow the last time', async () => {
  const records = Array.from({ length: 100 }, (_, i) =>
    i < 70 ? renewal(i + 2, i) : put(i + 2, `key-${i}`),
  );
  assert.match(await htmlOf(backupOf(records)), /\. The last bar includes 30 writes without a time/);
});

test('shows the writes by revision if only a few of them have times', async () => {
  const records = Array.from({ length: 100 }, (_, i) => (i < 5 ? renewal(i + 2, i) : put(i + 2, `key-${i}`)));
  assert.equal(tableOf(await htmlOf(backupOf(records)), 'write-bins')[0]![0], '2–3');
});

test('names the member of a directory and the members of a backup, unless names are hidden', async () => {
  const directory = INPUTS['a data directory'];
  const { name, memberId } = (await jsonOf<VerifyResult>('verify', directory)).inputs[0]!.facts;
  const [member, ids] = factOf(await htmlOf(directory, { showKeys: false }), 'member')!;
  assert.ok(member!.startsWith(`${name} `) && ids!.includes(memberId!), `${member}, ${ids}`);
  assert.match(factOf(await htmlOf(directory, { hideKeys: true }), 'member')![0]!, /^member 1 /);
  const members = ['cp2', 'cp1'].map((name, i): Pair => [
    text(`a${i}`),
    text(JSON.stringify({ id: 0xa0 + i, peerURLs: [`http://${name}:2380`], name })),
  ]);
  const backup = fileOf(sealed(buildDatabase({ records: [put(2, 'a')], buckets: { members } })));
  assert.equal(factOf(await htmlOf(backup), 'member')![0], 'one of cp1, cp2');
  assert.doesNotMatch(await htmlOf(backup, { hideKeys: true }), /\bcp[12]\b/);
});

test('compares the size with the given quota, that of the host, or the default', async (t) => {
  const assumed = await htmlOf(AFTER);
  assert.match(factOf(assumed, 'quota')!.join('; '), /^under 1 % of 2.1 GB; etcd's default/);
  assert.doesNotMatch(assumed, /id="explanation"|can start|cannot start|: ok/);
  const near = await htmlOf(AFTER, { quotaBackendBytes: 700_000 });
  assert.deepEqual(factOf(near, 'quota'), ['94 % of 700 kB']);
  assert.match(near, /id="explanation">The database has reached 94 % of its quota\. Old revisions take/);
  assert.deepEqual(factOf(await htmlOf(AFTER, { quotaBackendBytes: -1 }), 'quota'), ['disabled']);

  const root = hostTree(t, {
    'etc/systemd/system/etcd.service':
      '[Service]\nExecStart=/usr/bin/etcd --data-dir /var/lib/etcd --quota-backend-bytes 8000000000\n',
  });
  const own = join(root, 'var/lib/etcd');
  cpSync(INPUTS['a data directory'], own, { recursive: true });
  const quotaOf = async (path: string): Promise<string> => {
    const { stdout } = await runCommand(['report', path, '-o', '-'], { environment: { ETCDKIT_ROOT: root } });
    return factOf(stdout, 'quota')!.join('; ');
  };
  assert.equal(await quotaOf(own), 'under 1 % of 8.0 GB');
  assert.match(await quotaOf(INPUTS['a data directory']), /default/);
});

test('gives the size that the quota counts beside that of a preallocated file', async () => {
  const path = fileOf(Buffer.concat([readFileSync(AFTER).subarray(0, -32), Buffer.alloc(256 * PAGE)]));
  const [, used, whole] = /The database has <data value="(\d+)".*?its file has <data value="(\d+)"/.exec(
    await htmlOf(path),
  )!;
  assert.equal(Number(whole) - Number(used), 256 * PAGE);
});

test('repeats the command with the newest backup of a folder', async (t) => {
  const backups = scratch(t);
  cpSync(AFTER, join(backups, 'a.db'));
  const { stderr } = await runCommand(['report', backups, '-o', '-']);
  assert.ok(stderr.includes(`etcdkit report ${join(backups, 'a.db')} --output -`), stderr);
});

test('names the newer versions that cannot start', async () => {
  assert.match(
    await htmlOf(fixture('datadir/learners-3.5.19.tar.gz')),
    /<p>etcd 3.5 can start from it. etcd 3.6 cannot. etcd 3.7 cannot.</,
  );
  assert.match(await htmlOf(memberDir('3.6')), /<p>etcd can start from it.</);
});

test('names the input in no finding', async () => {
  const [findings] = /<ul class="findings">.*?<\/ul>/.exec(await htmlOf(DAMAGED))!;
  assert.ok(findings.includes('page 101') && !findings.includes(DAMAGED), findings);
});

test('shows the figures of diff for a second input', async () => {
  const html = await htmlOf(BEFORE, { other: AFTER });
  const { stdout } = await runCommand(['diff', BEFORE, AFTER, '-w', 'jsonl']);
  const changes = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as { key: string; change: string });
  assert.deepEqual(
    tableOf(html, 'diff-keys'),
    changes.map(({ key, change }) => [key, change]),
  );
  const counts = ['added', 'removed', 'changed'].map(
    (kind) => changes.filter(({ change }) => change === kind).length,
  );
  const groups = tableOf(html, 'diff-groups');
  assert.deepEqual(groups.pop(), ['(in all)', ...counts]);
  assert.deepEqual(
    [1, 2, 3].map((column) => sum(groups.map((row) => row[column]))),
    counts,
  );
  assert.match(await htmlOf(BEFORE, { other: DAMAGED }), /<strong>DAMAGED<.*differences can be false/);
});

test('marks a damaged page and names the next command', async () => {
  const html = await htmlOf(DAMAGED);
  assert.match(html, /<path class="damaged" d="M5 4h1v1h-1z"/);
  assert.match(html, /Affected pages: 101 \(damaged\)</);
  assert.ok(html.includes(`<code class="command">etcdkit recover ${DAMAGED} -o rescued.db</code>`));
});

test('writes a report for truncated and empty files', async () => {
  const backup = readFileSync(AFTER);
  const cut = [0, 100, 2 * PAGE, 80 * PAGE + 7].map((size) => backup.subarray(0, size));
  for (const bytes of [...cut, gzipSync(backup).subarray(0, 20)]) {
    const html = await htmlOf(fileOf(bytes), { other: AFTER });
    assert.match(html, /<main><div class="verdict damage">.*<ul class="findings"><li>/);
    assert.doesNotMatch(html, /NaN|undefined|Infinity/);
  }
});

test('reports a data directory without a database', async () => {
  const path = copyMember(folder, memberDir('3.6'), 'no-database');
  rmSync(join(path, 'member', 'snap', 'db'));
  const { verdict, inputs } = await jsonOf<VerifyResult>('snapshot', 'verify', path);
  const next = inputs[0]!.steps[0]!.text;
  const html = unescaped(await htmlOf(path));
  assert.ok(
    html.includes(`<strong>${verdict.toUpperCase()}</strong>`) &&
      html.includes(`Next: ${next.split(': ')[0]}`),
    next,
  );
  assert.match(html, /<h2>Space<\/h2><p class="note">Not available/);
  assert.equal(html.split('Not available').length, 2);
  assert.match(html, /The first finding: [^<]*\(member\/snap\/db\)\./);
});

test('writes nothing for a missing or foreign input, or into an input', async () => {
  const output = join(folder, 'refused.html');
  const missing = join(folder, 'missing');
  await assert.rejects(htmlOf(missing, { output }), { code: 'io.not-found' });
  await assert.rejects(htmlOf(AFTER, { output, other: missing }), { code: 'io.not-found' });
  await assert.rejects(htmlOf(fixture('README.md'), { output }), { code: 'kind.unknown' });
  assert.ok(!existsSync(output));
  const other = INPUTS['a data directory'];
  await assert.rejects(htmlOf(AFTER, { other, output: join(other, 'report.html') }), { code: 'usage' });
  await htmlOf(fixture('snap/snap-3.4.db'), { output });
  assert.equal(statSync(output).mode & 0o777, 0o600);
});

/** Returns the first of the secrets that the report holds as text or in hexadecimal. */
function findLeak(html: string, secrets: readonly string[]): string | undefined {
  const content = unescaped(html);
  return secrets.find(
    (secret) => content.includes(secret) || content.includes(Buffer.from(secret, 'latin1').toString('hex')),
  );
}

test('holds no value of the inputs', async () => {
  const values = [BEFORE, AFTER]
    .flatMap((path) => [...storedValues(path).values()])
    .map((value) => Buffer.from(value).toString('latin1'));
  assert.ok(values.length > 250);
  // Values repeat the names in their keys, so the parts that are searched for are longer than a name.
  // The two values of `compact_rev_key` are revision numbers, which any figure can equal.
  const parts = values
    .filter((value) => !['91', '182'].includes(value))
    .flatMap((value) => [value, ...(value.match(/.{64}/gs) ?? [])]);
  for (const path of [BEFORE, DAMAGED])
    assert.equal(findLeak(await htmlOf(path, { other: AFTER }), [...new Set(parts)]), undefined);
});

test('holds no value that damage has moved into a key or a bucket name', async () => {
  const value = 'SECRET-VALUE';
  const [revision, record] = put(2, '/a/key', { value });
  const longKey = Uint8Array.from(record);
  longKey[1] = record.length - 2;
  const inRevision: Pair = [Buffer.concat([revision, record]), record];
  const unordered = buildDatabase({ records: [put(2, 'a', { value }), put(3, 'b', { value })] });
  const at = Buffer.from(unordered).indexOf(put(3, 'b')[0]);
  // The size of the second element's key precedes the size of its value and the data of the first element.
  const sizes = Buffer.from(unordered.buffer, at - put(2, 'a', { value })[1].length - revision.length - 8, 8);
  sizes.writeUInt32LE(sizes.readUInt32LE(0) + sizes.readUInt32LE(4), 0);
  sizes.writeUInt32LE(0, 4);
  unordered[at + 7] = 1;
  assert.ok(findLeak((await runCommand(['snapshot', 'verify', fileOf(unordered)])).stdout, [value]));
  const files = [
    buildDatabase({ records: [[revision, longKey]] }),
    buildDatabase({ records: [inRevision] }),
    buildDatabase({ buckets: { [`key${value}`]: [], meta: [[text(value), text(value)]] } }),
    unordered,
  ];
  for (const bytes of files) {
    const html = await htmlOf(fileOf(bytes));
    assert.match(html, /<strong>DAMAGED</);
    assert.equal(findLeak(html, [value]), undefined);
  }
});

test('hides the names of keys, prefixes, namespaces and custom resources', async () => {
  const keys = [...expectedKeys('k8s-small'), ...expectedKeys('k8s-small-after')].map(({ key }) => key);
  const names = ['/registry', 'shop', 'kube-system', 'kube-node-lease', 'ci-run-17', 'widgets'];
  const shown = await htmlOf(BEFORE, { other: AFTER });
  for (const name of names) assert.ok(shown.includes(name), name);
  const hidden = await htmlOf(BEFORE, { other: AFTER, hideKeys: true });
  assert.equal(findLeak(hidden, [...names, ...keys]), undefined);
  for (const id of [
    'space-kind',
    'space-namespace',
    'space-prefix',
    'largest-keys',
    'busiest-keys',
    'diff-groups',
  ]) {
    const [withNames, without] = [shown, hidden].map((html) => tableOf(html, id).map((row) => row.slice(1)));
    assert.deepEqual(without, withNames);
  }
  assert.equal(tableOf(hidden, 'space-kind')[0]![0], 'Pod');
});

test('hides the keys that findings name', async () => {
  const path = backupOf([put(2, '/payroll/a', { lease: 7n }), deletion(3, '/payroll/b')]);
  assert.match(unescaped(await htmlOf(path)), /deletes nothing: key "\/payroll\/b"/);
  const hidden = await htmlOf(AFTER, { other: path, hideKeys: true });
  assert.match(hidden, /mvcc\.tombstone.*mvcc\.lease/);
  assert.equal(findLeak(hidden, ['payroll']), undefined);
});

test('hides a key on which the database and the WAL disagree', async () => {
  const path = copyMember(folder, memberDir('3.6'), 'disagreeing');
  const database = join(path, 'member', 'snap', 'db');
  writeFileSync(database, readFileSync(database, 'latin1').replaceAll('afterc\x10', 'afterd\x10'), 'latin1');
  assert.match(unescaped(await htmlOf(path)), /agreement\.[^<]+<\/code>[^<]+"after[cd]"/);
  const hidden = await htmlOf(path, { hideKeys: true });
  assert.match(hidden, /<code>agreement\./);
  assert.equal(findLeak(hidden, ['afterc', 'afterd']), undefined);
});

test('escapes hostile keys and paths', async () => {
  const hostile = `"'><img src=x onerror=alert(1)>&lt;`;
  const path = join(folder, hostile);
  const records = [
    put(2, `/registry/pods/${hostile}/a`),
    put(3, `/registry/${hostile}/b\xe2\x80\xae`),
    deletion(4, hostile),
  ];
  writeFileSync(path, buildDatabase({ records }));
  const html = await htmlOf(path, { other: AFTER });
  assert.doesNotMatch(html, /<img|"'>|&lt;|\u202e/);
  assert.equal(tableOf(html, 'space-namespace').filter(([name]) => name === hostile).length, 1);
});

test('stays below 300 kB with many long keys, namespaces and findings', async () => {
  const long = 'n'.repeat(300);
  const records = Array.from({ length: 3000 }, (_, i) =>
    put(i + 2, `/registry/${i % 40 === 0 ? 'pods' : `${i % 40}${long}`}/${i % 97}${long}/${i}`, {
      version: 2,
    }),
  );
  const html = await htmlOf(backupOf(records), { other: AFTER });
  assert.match(html, /2,950 more are not listed/);
  assert.ok(Buffer.byteLength(html) < 300_000, `${Buffer.byteLength(html)} bytes`);
});

test('names its date, the version and the SHA-256 of the input', async () => {
  const html = await htmlOf(AFTER);
  assert.match(html, /etcdkit \d[\d.]+ report, <time>20\d\d-[\d:T-]+Z</);
  assert.ok(html.includes(createHash('sha256').update(readFileSync(AFTER)).digest('hex')));
});

test('puts NOSPACE into the verdict, and the key that fills the database first', async () => {
  const records = [2, 3, 4, 5].map((main) =>
    put(main, 'huge', { value: Buffer.alloc(50_000), createRevision: 2, version: main - 1 }),
  );
  const alarm = [
    [alarmMember.encode({ memberId: 1n, alarm: ALARM_TYPE.nospace }), new Uint8Array()] as const,
  ];
  const html = await htmlOf(fileOf(sealed(buildDatabase({ records, buckets: { alarm } }))));
  const [verdict = ''] = /<div class="verdict failed">.*?<\/div>/.exec(html) ?? [];
  assert.match(
    verdict,
    /read-only after a restore \(NOSPACE\).*One key takes \d\d %.*huge.*after a compaction/,
  );
});
