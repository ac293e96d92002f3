/** The crash cases of `migrate`. */
import { join } from 'node:path';
import { migrate } from '../../src/commands/migrate/migrate.ts';
import type { Version } from '../../src/store/versions.ts';
import { after, type Case, DATA_DATABASE, TIMEOUT_MS, usedSizeOf, written } from './case.ts';
import { contentOf, type Tree } from './tree.ts';

interface MigrateCase {
  name: string;
  before: () => Tree | Promise<Tree>;
  from: Version;
  to: Version;
  isFixing?: boolean;
  /** WAL directory, if it is outside the data directory. */
  walDir?: string;
}

const migrateCase = ({ name, before, from, to, isFixing = false, walDir }: MigrateCase): Case => ({
  name,
  before,
  run: (root, context) => {
    const options = {
      walDir: walDir === undefined ? undefined : join(root, walDir),
      targetVersion: to,
      fixClusterVersion: isFixing,
      timeout: TIMEOUT_MS,
    };
    return migrate(join(root, 'data'), options, context);
  },
  checked: [{ path: 'data', ...(walDir === undefined ? {} : { walDir }) }],
  ...(isFixing ? { swapped: DATA_DATABASE } : { edited: DATA_DATABASE }),
  versions: { from, to },
});

/** Moves the WAL out of the data directory. */
function withLogElsewhere(tree: Tree): Tree {
  const place = (path: string): string => path.replace(/^data\/member\/wal/, 'log');
  return new Map([...tree].map(([path, entry]) => [place(path), entry]));
}

export const DOWN_TO_36 = migrateCase({
  name: 'migrate from 3.7 to 3.6, fixing',
  before: written('3.7'),
  from: '3.7',
  to: '3.6',
  isFixing: true,
});

/** Returns the tree with a database that ends at its high-water mark, as after a defragmentation. */
function withoutSparePages(tree: Tree): Tree {
  const entry = tree.get(DATA_DATABASE)!;
  const content = contentOf(entry.content!.bytes, usedSizeOf(entry.content!));
  return new Map(tree).set(DATA_DATABASE, { ...entry, content });
}

export const IN_PLACE: Case[] = [
  migrateCase({ name: 'migrate from 3.5 to 3.6 in place', before: written('3.5'), from: '3.5', to: '3.6' }),
  {
    ...migrateCase({
      name: 'migrate from 3.6 to 3.7 in place, extending the file',
      before: () => withoutSparePages(written('3.6')()),
      from: '3.6',
      to: '3.7',
    }),
    isInGate: true,
  },
];

export const MIGRATIONS: Case[] = [
  ...IN_PLACE,
  migrateCase({
    name: 'migrate from 3.6 to 3.5, fixing',
    before: written('3.6'),
    from: '3.6',
    to: '3.5',
    isFixing: true,
  }),
  { ...DOWN_TO_36, isInGate: true },
  migrateCase({
    name: 'migrate from 3.7 to 3.5, fixing',
    before: written('3.7'),
    from: '3.7',
    to: '3.5',
    isFixing: true,
  }),
  migrateCase({
    name: 'migrate from 3.7 to 3.6, fixing, with a log elsewhere',
    before: () => withLogElsewhere(written('3.7')()),
    from: '3.7',
    to: '3.6',
    isFixing: true,
    walDir: 'log',
  }),
  migrateCase({
    name: 'migrate from 3.6 to 3.5, fixing a .snap that is there',
    before: () => after(DOWN_TO_36),
    from: '3.6',
    to: '3.5',
    isFixing: true,
  }),
];
