/** The worker thread that takes one pass over a damaged database off the main thread. A read error ends it. */
import { openFile, type Source } from '../../base/fs/source.ts';
import { Pacer } from '../../base/work/pacer.ts';
import { serveJob } from '../../base/work/worker-job.ts';
import { type LastPosition, scanLastPosition } from './last-position.ts';
import { type DamagePlaces, surveyTree } from './located-damage.ts';

/** The result of each pass. */
export interface DamagePasses {
  position: LastPosition;
  /** Null if the damage cannot be located. */
  places: DamagePlaces | null;
}

export interface DamageRequest {
  pass: keyof DamagePasses;
  path: string;
  pageSize: number;
}

async function findPlaces(source: Source, pacer: Pacer): Promise<DamagePasses['places']> {
  const { located } = await surveyTree(source, pacer);
  if (!located) return null;
  const { intactRows, ...places } = located;
  return { ...places, hasRows: intactRows !== undefined };
}

serveJob(async ({ pass, path, pageSize }: DamageRequest) => {
  using source = openFile(path);
  const pacer = new Pacer();
  const found = await (pass === 'places'
    ? findPlaces(source, pacer)
    : scanLastPosition({ source, pageSize, pacer }));
  return { found, fingerprint: source.fingerprint };
});
