/** Derives the container of a bundle from the name of its file. */
import { UsageError } from '../../errors.ts';
import type { Container } from './create.ts';

const CONTAINERS: readonly (readonly [ending: string, container: Container])[] = [
  ['.tar.gz', 'tar.gz'],
  ['.tgz', 'tar.gz'],
  ['.tar', 'tar'],
  ['.db.gz', 'db.gz'],
];

/** Throws `usage` for an unknown extension. */
export function bundleContainerOf(path: string): Container {
  const container = CONTAINERS.find(([ending]) => path.endsWith(ending))?.[1];
  if (container !== undefined) return container;
  const endings = CONTAINERS.map(([ending]) => ending).join(', ');
  throw new UsageError('usage', `${path} has an unknown extension: use one of ${endings}`);
}
