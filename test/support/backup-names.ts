/** Names as `backup` gives them. */
import { hash } from 'node:crypto';
import { type BackupName, formatBackupName, type Seal, shortenDigest } from '../../src/backups/name.ts';

const PLAIN = {
  timeMs: 0,
  clusterId: 7n,
  revision: 2,
  keyCount: 1,
  rules: '',
  extension: '.db.gz',
  mark: 'good',
} as const;

/** The content that fits a name without a seal of its own. */
export const FILLER = Buffer.alloc(600);

export const sealOf = (bytes: Uint8Array): Seal => ({
  sizeBytes: bytes.length,
  digest: shortenDigest(hash('sha256', bytes, 'buffer')),
});

const FILLER_SEAL = sealOf(FILLER);

/** Returns a name of today if `over` has rules or a seal. Otherwise it is one of 0.3.0, which fits any content. */
export function backupName(over: Partial<BackupName> = {}): string {
  const name = formatBackupName({
    ...PLAIN,
    ...over,
    source: over.source ?? 'job',
    seal: over.seal ?? FILLER_SEAL,
  });
  return over.rules === undefined && over.seal === undefined ? name.replace('-s600-', '-') : name;
}
