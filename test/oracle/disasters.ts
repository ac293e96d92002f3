/** The named disasters. Each breaks a copy of what real etcd wrote, and returns what an operator would have left. */
import assert from 'node:assert/strict';
import { copyFileSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { REVISION_SIZE } from '../../src/store/mvcc/record.ts';
import { type DatabaseMap, mapDatabase, type RecordSpan } from '../fuzz/database-map.ts';
import { mapSegment } from '../fuzz/log-map.ts';
import { copyTree, NAMESPACE, PAGE_SIZE, segmentsIn, type Site } from './disaster-site.ts';
import { ask, etcdctl } from './etcd.ts';
import { databaseIn } from './healthy.ts';

export interface Disaster {
  name: string;
  /**
   * - `none`: the result is complete, and the report says so.
   * - `doubt`: the result has every live key, but the inputs cannot prove that it is complete.
   * - `some`: keys may be lost, in which case the report says so.
   */
  loss: 'none' | 'doubt' | 'some';
  /** Share of the live keys that must have their last value, among those whose last write is in an intact entry. */
  savedShare?: number;
  /** Returns the inputs of the recovery. */
  make(site: Site): string[] | Promise<string[]>;
  /** Key whose deletion the recovery stops before. */
  beforeDelete?: string;
  /** Flags of an `edit` that the recovered backup needs to be usable. */
  edit?: string[];
}

/** Returns the leaf of the record at a fraction of the history. */
const leafAt = ({ records }: DatabaseMap, fraction: number): number =>
  records[Math.floor((records.length - 1) * fraction)]!.page;

/** Returns the pages from a leaf up to the root page of the file. */
function pathFrom({ parents }: DatabaseMap, leaf: number): number[] {
  const path = [leaf];
  while ((parents.get(path.at(-1)!) ?? 0) > 1) path.push(parents.get(path.at(-1)!)!);
  assert.equal(path.length, 4, 'bucket key has three levels');
  return path;
}

const PAGES = {
  'a leaf page': (map) => [leafAt(map, 0.3)],
  'the last leaf page': (map) => [leafAt(map, 1)],
  'a branch page': (map) => [pathFrom(map, leafAt(map, 0.3))[1]!],
  'the root of bucket key': (map) => [pathFrom(map, leafAt(map, 0.3))[2]!],
  'the root page': (map) => [pathFrom(map, leafAt(map, 0.3))[3]!],
  'both meta pages': () => [0, 1],
} satisfies Record<string, (map: DatabaseMap) => number[]>;

const PAGE_ID_SIZE = 8;
const SEGMENTS = ['first', 'middle', 'last'] as const;

/** Damages a record between the fillers of a segment and its end, where the ordinary writes are. */
const RECORD_FAULTS = {
  'flipped bit': (bytes: Buffer, start: number, end: number): void => void (bytes[(start + end) >>> 1]! ^= 4),
  'torn record': (bytes: Buffer, start: number, end: number): void =>
    void bytes.fill(0, (start + end) >>> 1, end + 4096),
};

function breakRecord(site: Site, segment: string, fault: keyof typeof RECORD_FAULTS): void {
  site.change(segment, (bytes) => {
    const { frames } = mapSegment(bytes);
    const sizeOf = (index: number): number => frames[index + 1]! - frames[index]!;
    // Records of this size are puts. The last quarter of the middle segment is newer than the backup.
    const puts = [...frames.keys()].filter((index) => sizeOf(index) > 200 && sizeOf(index) < 4000);
    const index = puts[Math.floor(puts.length * 0.75)]!;
    RECORD_FAULTS[fault](bytes, frames[index]!, frames[index + 1]!);
  });
}

function removeSnapFiles(dataDir: string): void {
  const snapDir = dirname(databaseIn(dataDir));
  for (const name of readdirSync(snapDir)) if (name.endsWith('.snap')) rmSync(join(snapDir, name));
}

function replaceFile(from: string, to: string): void {
  rmSync(to, { force: true });
  copyFileSync(from, to);
}

/** Returns a disaster that changes one path, which is the only input unless `others` adds some. */
function disaster(
  name: string,
  loss: Disaster['loss'],
  copy: (site: Site) => string,
  destroy: (path: string, site: Site) => void,
  others: (site: Site) => string[] = () => [],
): Disaster {
  return {
    name,
    loss,
    make(site) {
      const path = copy(site);
      destroy(path, site);
      return [path, ...others(site)];
    },
  };
}

const member = (site: Site): string => site.member();
const purged = (site: Site): string => site.purgedMember(1);
const database = (site: Site): string => site.database();
const latest = (site: Site): string => site.file(site.originals.latest, 'latest.db');
const backup = (site: Site): string[] => [site.backup()];

const DAMAGED_PAGES = Object.entries(PAGES).flatMap(([page, choose]) => [
  disaster(
    `${page} zeroed; database alone`,
    page.includes('leaf') ? 'some' : 'doubt',
    database,
    (path, site) => site.zero(path, choose),
  ),
  disaster(
    `${page} zeroed; WAL and older backup`,
    'none',
    purged,
    (dataDir, site) => site.zero(databaseIn(dataDir), choose),
    backup,
  ),
]);

/** A lost write leaves a page with its earlier content, which here is a leaf from the middle of the history. */
const STALE_PAGES = (['the root of bucket key', 'the last leaf page'] as const).flatMap((page) => {
  const makeStale = (dataDir: string, site: Site): void =>
    site.change(databaseIn(dataDir), (bytes) => {
      const map = mapDatabase(bytes);
      const [[stale], leaf] = [PAGES[page](map), leafAt(map, 0.5)];
      site.noteDestroyed(map, (record) => record.page === stale);
      bytes.copy(
        bytes,
        stale! * PAGE_SIZE + PAGE_ID_SIZE,
        leaf * PAGE_SIZE + PAGE_ID_SIZE,
        (leaf + 1) * PAGE_SIZE,
      );
    });
  return [
    { ...disaster(`${page} stale; purged WAL`, 'some', purged, makeStale), savedShare: 1 },
    disaster(`${page} stale; WAL and older backup`, 'none', purged, makeStale, backup),
  ];
});

const CUT_FILES = [10, 50, 90].flatMap((percent) => {
  const cut = (path: string, site: Site): void =>
    site.change(path, (bytes) => {
      const map = mapDatabase(bytes);
      const size = Math.floor((map.highWaterMark * PAGE_SIZE * percent) / 100);
      // Only the next revision key shows whether a record is the last one of its revision.
      site.noteDestroyed(map, ({ valueEnd }) => valueEnd + REVISION_SIZE > size);
      return bytes.subarray(0, size);
    });
  return [
    disaster(`backup cut at ${percent} %`, 'some', latest, cut),
    disaster(`database cut at ${percent} %; complete WAL`, 'none', member, (dataDir, site) =>
      cut(databaseIn(dataDir), site),
    ),
  ];
});

const DAMAGED_RECORDS = SEGMENTS.flatMap((segment, index) => [
  ...(['flipped bit', 'torn record'] as const).map((fault) =>
    disaster(
      `${fault} in the ${segment} segment`,
      segment === 'last' ? 'doubt' : 'none',
      member,
      (dataDir, site) => breakRecord(site, segmentsIn(dataDir)[index]!, fault),
    ),
  ),
  disaster(
    `flipped bit in the ${segment} segment; no database, older backup`,
    segment === 'first' ? 'none' : 'some',
    member,
    (dataDir, site) => {
      breakRecord(site, segmentsIn(dataDir)[index]!, 'flipped bit');
      rmSync(databaseIn(dataDir));
    },
    backup,
  ),
]);

const MISPLACED_FILES = [
  disaster('.snap files missing', 'doubt', purged, removeSnapFiles),
  disaster('middle segment missing', 'none', member, (dataDir) => rmSync(segmentsIn(dataDir)[1]!)),
  disaster('last segment missing', 'doubt', member, (dataDir) => rmSync(segmentsIn(dataDir)[2]!)),
  disaster('WAL missing', 'doubt', member, (dataDir) =>
    rmSync(dirname(segmentsIn(dataDir)[0]!), { recursive: true }),
  ),
  disaster('database missing; complete WAL', 'none', member, (dataDir) => rmSync(databaseIn(dataDir))),
  disaster(
    'database missing; WAL and older backup',
    'none',
    purged,
    (dataDir) => rmSync(databaseIn(dataDir)),
    backup,
  ),
  disaster('database older than the .snap', 'none', purged, (dataDir, site) =>
    replaceFile(databaseIn(site.originals.stale), databaseIn(dataDir)),
  ),
  disaster(
    'database newer than the .snap and the WAL',
    'doubt',
    (site) => site.member(site.originals.stale),
    (dataDir, site) => replaceFile(databaseIn(site.originals.member), databaseIn(dataDir)),
  ),
  {
    ...disaster('stale directory copied back', 'some', member, (dataDir, site) =>
      copyTree(site.originals.stale, dataDir, replaceFile),
    ),
    savedShare: 0.8,
  },
];

const BAD_SECTORS = [
  disaster('EIO in a leaf page; database alone', 'some', database, (path, site) => {
    const map = mapDatabase(readFileSync(path));
    site.badSectors.push({ path, offset: leafAt(map, 0.6) * PAGE_SIZE });
    site.noteDestroyed(map, ({ page }) => page === leafAt(map, 0.6));
  }),
  disaster('EIO in the first meta page; complete WAL', 'none', member, (dataDir, site) => {
    site.badSectors.push({ path: databaseIn(dataDir), offset: 0 });
  }),
  disaster('EIO in the middle segment', 'none', member, (dataDir, site) => {
    site.badSectors.push({ path: segmentsIn(dataDir)[1]!, offset: 10 * PAGE_SIZE });
  }),
];

/** Flips a bit in the value of a live key, and cuts the same record off from the tree of the member's database. */
const ALTERED_BACKUP: Disaster = {
  name: 'flipped value in the backup; branch page above the same record zeroed',
  loss: 'doubt',
  make(site) {
    const [altered, path] = [site.backup(), site.database()];
    const isChosen = ({ userKey }: RecordSpan): boolean => userKey === 'leased';
    site.change(
      altered,
      (bytes) =>
        void (bytes[bytes.indexOf('value', mapDatabase(bytes).records.find(isChosen)!.valueStart)]! ^= 1),
    );
    site.zero(path, (map) => [map.parents.get(map.records.find(isChosen)!.page)!]);
    return [path, altered];
  },
};

const LOST_MEMBERS: Disaster[] = [
  {
    name: 'two of three directories left',
    loss: 'none',
    make: (site) => [site.clusterMember(0), site.clusterMember(1)],
  },
  {
    name: 'two of three directories left, both with a zeroed root',
    loss: 'none',
    make(site) {
      const members = [site.clusterMember(0), site.clusterMember(1)];
      for (const dataDir of members)
        site.zero(databaseIn(dataDir), (map) => [map.parents.get(leafAt(map, 0.5))!, map.metaRowPage]);
      return members;
    },
  },
  {
    name: 'three directories left, one far behind and two without a database',
    loss: 'none',
    make(site) {
      const members = [site.clusterMember(2), site.clusterMember(0), site.clusterMember(1)];
      for (const dataDir of members.slice(1)) rmSync(databaseIn(dataDir));
      return members;
    },
  },
];

const OPERATOR_ERRORS: Disaster[] = [
  {
    name: 'NOSPACE',
    loss: 'none',
    edit: ['--compact', '--disarm'],
    make: async (site) => [
      await site.afterRunning(
        async ({ version, endpoint }) =>
          assert.match((await etcdctl(version, ['put', 'a', 'b'], { endpoint })).stderr, /space exceeded/),
        ['--quota-backend-bytes=1000000'],
      ),
    ],
  },
  {
    name: 'deleted namespace',
    loss: 'none',
    beforeDelete: `${NAMESPACE}cart`,
    make: async (site) => [await site.afterRunning((server) => ask(server, ['del', '--prefix', NAMESPACE]))],
  },
  {
    name: 'deleted namespace, then compacted; older backup',
    loss: 'none',
    beforeDelete: `${NAMESPACE}cart`,
    make: async (site) => [
      await site.afterRunning(async (server) => {
        await ask(server, ['del', '--prefix', NAMESPACE]);
        await ask(server, ['put', 'later', 'write']);
        await ask(server, ['compaction', '--physical', String(site.history.at(-1)!.revision + 2)]);
      }),
      site.backup(),
    ],
  },
  {
    name: 'locked out',
    loss: 'none',
    edit: ['--auth', 'disable'],
    make: async (site) => [
      await site.afterRunning(async (server) => {
        await ask(server, ['user', 'add', 'root:forgotten']);
        await ask(server, ['auth', 'enable']);
      }),
    ],
  },
];

export const DISASTERS: readonly Disaster[] = [
  ...DAMAGED_PAGES,
  ...STALE_PAGES,
  ALTERED_BACKUP,
  ...CUT_FILES,
  ...DAMAGED_RECORDS,
  ...MISPLACED_FILES,
  ...BAD_SECTORS,
  ...LOST_MEMBERS,
  ...OPERATOR_ERRORS,
];
