/** The tiers of tests. A file's tier follows from its path, and each tier includes those before it. */

/** The command of each tier, and its budget on a fresh clone. Exceeding the budget is a warning. */
export const TIERS = {
  fast: { command: 'npm test', cpuSecondsMax: 150 },
  gate: { command: '.ci/run', cpuSecondsMax: 1200 },
  full: { command: 'npm run test:full', cpuSecondsMax: 7200 },
} as const;

export type Tier = keyof typeof TIERS;

/** Folders of `test:full`, those with the longest files first. All other files are unit files. */
export const FOLDER_AREAS = ['doctor', 'oracle', 'crash', 'fuzz', 'hostile', 'release'];

/** Returns the area of a file. `name` is its path below `test`, without `.test.ts`. */
export const areaOf = (name: string): string =>
  FOLDER_AREAS.find((area) => name.startsWith(`${area}/`)) ?? 'unit';

/** Returns the first tier that runs a file. */
export function tierOf(name: string): Tier {
  if (name.endsWith('.gate')) return 'gate';
  if (name.endsWith('.full')) return 'full';
  return areaOf(name) === 'unit' ? 'fast' : 'full';
}

/** Reports whether the file runs in the tier. */
export function isInTier(name: string, tier: Tier): boolean {
  const order = Object.keys(TIERS);
  return order.indexOf(tierOf(name)) <= order.indexOf(tier);
}
