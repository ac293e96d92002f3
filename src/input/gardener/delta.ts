/** Reads one delta of gardener, on a disk or in a bucket. */
import { ScratchFile } from '../../bytes/disk/scratch-file.ts';
import { CorruptError, type Finding } from '../../errors.ts';
import { readParts } from '../../format/archive/reader.ts';
import { assertDeltaDigest, type DeltaEvent, deltaRevisions } from '../../format/backup/delta.ts';
import type { Context } from '../context.ts';
import { streamSourceOf } from '../sources.ts';
import type { GardenerFile } from './files.ts';

/** Yields the events of each revision. `report` receives the damage of wrappers. Throws `CorruptError` and errors of access. */
export async function* readDelta(
  { path, sizeBytes, revision }: GardenerFile,
  report: (finding: Finding) => void,
  context: Context,
): AsyncGenerator<DeltaEvent[]> {
  const { disk, signal, identities } = context;
  const { progress: _, ...quiet } = context;
  using content = new ScratchFile(disk);
  const input = await streamSourceOf(path)?.open(path, quiet, sizeBytes);
  for await (const { chunks } of readParts(path, { report, input, hasName: true, disk, signal, identities }))
    for await (const chunk of chunks) content.append(chunk);
  await assertDeltaDigest(content, path, signal);
  // The names decide the order and the relevance of the deltas, so a wrong one could hide revisions.
  for await (const events of deltaRevisions(content, path, signal)) {
    const held = events[0]!.kv.modRevision;
    if (held > revision)
      throw new CorruptError('delta.conflict', `${path} holds revision ${held}, beyond that in its name`, {
        where: { file: path },
      });
    yield events;
  }
}

/** Throws like {@link readDelta}, and also for damage of the wrappers. */
export async function assertDeltaIntact(delta: GardenerFile, context: Context): Promise<void> {
  const reject = (finding: Finding): void => {
    if (finding.severity !== 'note') throw new CorruptError(finding.code, finding.message, finding);
  };
  for await (const _ of readDelta(delta, reject, context));
}
