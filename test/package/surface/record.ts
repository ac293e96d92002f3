/** Records the surface of the version in package.json, and prints its row for fixtures/README.md. */
import { hash } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { VERSION } from '../../../src/version.ts';
import { exported } from '../../support/library-types.ts';
import { encodeEntries } from './entry.ts';
import { describeSurface, SURFACE_FOLDER } from './surface.ts';

const name = `${VERSION}.txt`;
const path = join(SURFACE_FOLDER, name);
if (existsSync(path)) {
  process.stderr.write(
    `fixtures/surface/${name} exists, and a record never changes; set a new version in package.json\n`,
  );
  process.exit(1);
}
const text = encodeEntries(await describeSurface(new Set(exported.keys())));
writeFileSync(path, text, { flag: 'wx' });
process.stdout.write(`Add this row to fixtures/README.md:\n| surface/${name} | ${hash('sha256', text)} |\n`);
