/** A user who is not root, and has no compiler: PATH holds only `node`, `npm`, `npx`, `sh` and the given programs. */
import { execFileSync } from 'node:child_process';
import { copyFileSync, cpSync, mkdirSync, realpathSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { NOBODY } from './as-nobody.ts';
import { findOnPath } from './needs.ts';

/** Options that start a process as that user. */
export interface PlainUser {
  env: NodeJS.ProcessEnv;
  uid?: number;
  gid?: number;
}

/** Puts the programs into `home`, and gives the user all that is in it. */
export function createPlainUser(home: string, programs: readonly string[] = []): PlainUser {
  const bin = join(home, 'bin');
  mkdirSync(bin);
  // Node and npm are copied, because they may be installed in root's home directory.
  copyFileSync(process.execPath, join(bin, 'node'));
  cpSync(join(realpathSync(findOnPath('npm')!), '../..'), join(home, 'npm'), {
    recursive: true,
    dereference: true,
  });
  for (const name of ['npm', 'npx']) symlinkSync(`../npm/bin/${name}-cli.js`, join(bin, name));
  symlinkSync('/bin/sh', join(bin, 'sh'));
  for (const name of programs) symlinkSync(findOnPath(name)!, join(bin, name));

  const env = { PATH: bin, HOME: home, npm_config_update_notifier: 'false' };
  if (process.getuid?.() !== 0) return { env };
  execFileSync('chown', ['-hR', `${NOBODY}:${NOBODY}`, home]);
  return { env, uid: NOBODY, gid: NOBODY };
}
