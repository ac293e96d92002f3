/** Installs the binary and the image as in the guide, with a scratch directory in place of /usr/local. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { VERSION } from '../../src/version.ts';
import { fixture } from '../support/fixtures.ts';
import { commandsIn } from '../support/pages.ts';
import { projectRoot } from '../support/project.ts';
import { scratch } from '../support/scratch.ts';
import { RELEASE_NAME, releaseFile } from './image.ts';

/**
 * Build commands and their results. The runner has built these for this architecture. A second build would
 * replace the files while other tests read them.
 */
const BUILT: Record<string, string> = {
  'npm run build:binary': `${RELEASE_NAME}.tar.gz`,
  'npm run build:image': `${RELEASE_NAME}.oci.tar`,
};

for (const section of ['buildBinary', 'buildImage'] as const) {
  const lines = commandsIn(section);
  test(`runs ${lines.join('; ')}`, (t) => {
    const { scripts } = JSON.parse(readFileSync(join(projectRoot(), 'package.json'), 'utf8'));
    const folder = scratch(t);
    mkdirSync(join(folder, 'bin'));
    symlinkSync(releaseFile(''), join(folder, 'release'));
    for (const line of lines) {
      const built = BUILT[line];
      if (built !== undefined) {
        assert.ok(scripts[line.replace('npm run ', '')], line);
        releaseFile(built);
        continue;
      }
      const command = line.replaceAll('/usr/local', folder).replaceAll('linux-x64', `linux-${process.arch}`);
      execFileSync('sh', ['-c', command], { cwd: folder, stdio: 'pipe' });
    }
    if (lines.every((line) => line in BUILT)) return;
    const etcdkit = (...args: string[]): string =>
      execFileSync(join(folder, 'bin/etcdkit'), args, { encoding: 'utf8' });
    assert.ok(etcdkit('version').startsWith(`etcdkit version: ${VERSION}\n`));
    assert.match(etcdkit('runbook', 'quorum-lost'), /^# Quorum lost/);
    assert.match(etcdkit('verify', fixture('snap/snap-3.6.db')), /:\s+GOOD/);
  });
}
