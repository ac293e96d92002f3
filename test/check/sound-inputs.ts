/** The fixtures that verify must accept, with the notes expected for each. */

const OF_3_4 = ['schema schema.version'];

interface SoundInput {
  /** Path relative to `fixtures`. */
  path: string;
  kind: 'backup' | 'data directory';
  /** Layer and code of each note, in order. */
  notes: string[];
}

const backup = (path: string, notes: string[] = []): SoundInput => ({ path, kind: 'backup', notes });
const directory = (path: string, notes: string[] = []): SoundInput => ({
  path: `${path}.tar.gz`,
  kind: 'data directory',
  notes,
});

export const SOUND_INPUTS: readonly SoundInput[] = [
  backup('snap/snap-3.4.db', OF_3_4),
  backup('snap/snap-3.5.db'),
  backup('snap/snap-3.6.db'),
  backup('snap/snap-3.7.db'),
  backup('kubernetes/k8s-small-3.6.db.gz'),
  backup('kubernetes/k8s-small-after-3.6.db.gz'),
  directory('kubernetes/k8s-small-datadir-3.6'),
  directory('datadir/datadir-3.4', OF_3_4),
  directory('datadir/datadir-3.5'),
  directory('datadir/datadir-3.6'),
  directory('datadir/datadir-3.7'),
  directory('datadir/misc-alarm-downgrade-promote-3.6', ['schema schema.downgrade', 'schema schema.alarm']),
  directory('tail/tail-before-3.5'),
  directory('tail/tail-before-3.6'),
  directory('tail/tail-before-3.7'),
  directory('restore/restored-3node-by-3.4', [...OF_3_4, 'WAL schema.membership']),
  directory('restore/restored-3node-by-3.5'),
  directory('restore/restored-3node-by-3.6'),
  directory('restore/restored-3node-by-3.7'),
  directory('restore/restored-bump1000-by-3.5'),
  directory('restore/restored-bump1000-by-3.6'),
  directory('restore/restored-bump1000-by-3.7'),
];
