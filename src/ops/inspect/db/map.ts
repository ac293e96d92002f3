/** `db map`: shows how the pages of a file are used, as a grid in which each cell covers one or more pages. */
import type { FindingSink } from '../../../errors.ts';
import type { Context } from '../../../input/context.ts';
import { OutputFile } from '../../output-file.ts';
import type { PageMap } from './map-cells.ts';
import { drawMap } from './map-drawing.ts';
import { readDatabase } from './reading.ts';
import { PAGE_KINDS, type PageKind, type PageSurvey, surveyPages } from './survey.ts';

export interface MapOptions {
  report: FindingSink;
  /** Path of the SVG file to write. If the path already exists, `restore.target-exists` is thrown. */
  output?: string | undefined;
}

/** Walks all buckets and returns the map. Damage is reported and marked on the map. */
export async function mapPages(
  path: string,
  { report, output }: MapOptions,
  context: Context,
): Promise<PageMap> {
  const file = output === undefined ? undefined : new OutputFile(output, { mode: 0o644 }, context);
  const map = await readDatabase(path, { report, label: 'mapping' }, context, async (reading) =>
    mapOf(await surveyPages(reading)),
  );
  await file?.writeText(drawMap(map));
  return map;
}

export function mapOf(survey: PageSurvey): PageMap {
  const found = new Map<PageKind, number>();
  for (const { kind, count } of survey.runs()) found.set(kind, (found.get(kind) ?? 0) + count);
  const counts = new Map(PAGE_KINDS.flatMap((kind) => (found.has(kind) ? [[kind, found.get(kind)!]] : [])));
  return { pageSize: survey.pageSize, pageCount: survey.pageCount, counts, runs: () => survey.runs() };
}
