// Builds the checkout, then runs one tier of tests: `node test/run.mjs fast|gate|full|search [AREA…]`.
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

process.chdir(fileURLToPath(new URL('..', import.meta.url)));
const build = spawnSync('sh', ['-c', '"$0" scripts/build.mjs >&2 && times', process.execPath], {
  stdio: ['ignore', 'pipe', 'inherit'],
  encoding: 'utf8',
});
if (build.status !== 0) process.exit(1);

const { main } = await import('../dist/test/runner/main.js').catch((error) => {
  // The seed is checked when it is loaded.
  if (!(error instanceof RangeError)) throw error;
  process.stderr.write(`${error.message}\n`);
  process.exit(2);
});
process.exitCode = await main(process.argv.slice(2), build.stdout);
