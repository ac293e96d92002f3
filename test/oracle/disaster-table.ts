/**
 * Rewrites the table in `docs/design/disasters.md`: the keys that each tool saves from each
 * disaster. Run it with `node dist/test/oracle/disaster-table.js`.
 */
import {
  copyFileSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { projectRoot } from '../support/project.ts';
import { identityOf, liveAt } from '../support/recovery-truth.ts';
import { keysAfterRestore, rescue, usableKeys } from './disaster-recovery.ts';
import { copyTree, makeOriginals, PAGE_SIZE, Site } from './disaster-site.ts';
import { DISASTERS } from './disasters.ts';
import { bbolt, OracleError, succeeded } from './etcd.ts';
import { databaseIn, serve } from './healthy.ts';

const START_TIMEOUT_MS = 10_000;
const LEAF_FLAG = 2;
const DOCUMENT = join(projectRoot(), 'docs/design/disasters.md');
const TABLE = /^\| disaster \|.*\n(?:\|.*\n)*/m;

/** The table counts values. Behind a gap in the WAL, a key has its value at another revision. */
const withoutRevision = (identity: string): string =>
  JSON.stringify((JSON.parse(identity) as unknown[]).toSpliced(1, 1));

/** One way to get a running etcd. It returns the keys of that etcd, or throws `OracleError`. */
type Attempt = () => Promise<Set<string>>;

const isDirectory = (path: string): boolean => statSync(path).isDirectory();
const databasesIn = (inputs: string[]): string[] =>
  inputs.map((path) => (isDirectory(path) ? databaseIn(path) : path)).filter(existsSync);
const restored = (site: Site, path: string): Promise<Set<string>> =>
  keysAfterRestore(site, path, ['--skip-hash-check']);

async function forcedNewCluster(site: Site, input: string): Promise<Set<string>> {
  const dataDir = mkdtempSync(join(site.folder, 'forced-'));
  copyTree(input, dataDir, copyFileSync);
  try {
    return await serve('3.6', { dataDir, forceNewCluster: true, timeoutMs: START_TIMEOUT_MS }, usableKeys);
  } finally {
    rmSync(dataDir, { recursive: true });
  }
}

/** Runs `bbolt surgery` commands on a database in turn, and restores the result. */
async function operated(site: Site, database: string, operations: string[][]): Promise<Set<string>> {
  // `clear-page` rejects a zeroed page, so each gets the header of an empty leaf first.
  const bytes = readFileSync(database);
  for (const page of site.zeroedPages) {
    bytes.writeBigUInt64LE(BigInt(page), page * PAGE_SIZE);
    bytes.writeUInt16LE(LEAF_FLAG, page * PAGE_SIZE + 8);
  }
  let path = join(site.folder, 'patched.db');
  writeFileSync(path, bytes);
  for (const operation of operations) {
    const output = join(mkdtempSync(join(site.folder, 'surgery-')), 'db');
    await succeeded(bbolt(['surgery', ...operation, path, '--output', output]));
    path = output;
  }
  return await restored(site, path);
}

const TOOLS: Record<string, (site: Site, inputs: string[]) => Attempt[]> = {
  etcd: (site, inputs) => inputs.filter(isDirectory).map((input) => () => forcedNewCluster(site, input)),
  etcdutl: (site, inputs) => databasesIn(inputs).map((path) => () => restored(site, path)),
  bbolt: (site, inputs) =>
    databasesIn(inputs.filter((path) => !path.endsWith('backup.db'))).flatMap((path) =>
      [
        [['revert-meta-page']],
        [
          ...site.zeroedPages.map((page) => ['clear-page', '--pageId', String(page)]),
          ['freelist', 'abandon'],
        ],
      ].map((operations) => () => operated(site, path, operations)),
    ),
};

async function bestOf(attempts: Attempt[], truth: Set<string>): Promise<string> {
  const counts = [0];
  for (const attempt of attempts) {
    try {
      counts.push([...(await attempt())].filter((key) => truth.has(withoutRevision(key))).length);
    } catch (error) {
      if (!(error instanceof OracleError)) throw error;
    }
  }
  return attempts.length === 0 ? '–' : String(Math.max(...counts));
}

const folder = mkdtempSync(join(tmpdir(), 'etcdkit-disasters-'));
try {
  const originals = await makeOriginals('3.6', folder);
  const header = ['disaster', 'keys', ...Object.keys(TOOLS), 'etcdkit'];
  const rows = [header, header.map((_, i) => (i === 0 ? '---' : '--:'))];
  for (const disaster of DISASTERS) {
    const site = new Site(originals, join(folder, 'site'));
    const inputs = await disaster.make(site);
    const truth = new Set([...liveAt(site.history).values()].map(identityOf).map(withoutRevision));
    const row = [disaster.name, String(truth.size)];
    // EIO is injected into this process only.
    for (const attemptsOf of Object.values(TOOLS))
      row.push(await bestOf(site.badSectors.length > 0 ? [] : attemptsOf(site, inputs), truth));
    const { path } = await rescue(disaster, site, inputs);
    rows.push([...row, await bestOf([() => keysAfterRestore(site, path)], truth)]);
    rmSync(site.folder, { recursive: true });
  }
  const table = rows.map((row) => `| ${row.join(' | ')} |\n`).join('');
  writeFileSync(DOCUMENT, readFileSync(DOCUMENT, 'utf8').replace(TABLE, table));
} finally {
  rmSync(folder, { recursive: true });
}
