/**
 * Compares the binary's start with `node -e 0` of the same runtime. Run `npm run build:binary` first, then
 * `node dist/test/bench/start.js`. The commands alternate, so that a change in load affects all of them.
 */
import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { RELEASE_NAME, releaseFile } from '../release/image.ts';

const ROUNDS = 61;

const runtime = readdirSync(releaseFile('.cache')).findLast((name) =>
  name.startsWith(`node-linux-${process.arch}-24.`),
);
const binary = releaseFile(`${RELEASE_NAME}/etcdkit`);
const commands = [
  { name: 'node -e 0', file: releaseFile(`.cache/${runtime}/bin/node`), args: ['-e', '0'] },
  { name: 'etcdkit version', file: binary, args: ['version'] },
  { name: 'etcdkit --help', file: binary, args: ['--help'] },
].map((command) => ({ ...command, times: [] as number[] }));

for (let round = 0; round < ROUNDS; round++) {
  for (const { file, args, times } of commands) {
    const began = performance.now();
    execFileSync(file, args, { env: {} });
    times.push(performance.now() - began);
  }
}

const medians = commands.map(({ times }) => times.sort((a, b) => a - b)[ROUNDS >> 1]!);
for (const [index, { name, times }] of commands.entries()) {
  const median = medians[index]!;
  const ratio = (median / medians[0]!).toFixed(2);
  process.stdout.write(
    `${name.padEnd(16)} fastest ${times[0]!.toFixed(1)} ms, median ${median.toFixed(1)} ms, ${ratio} x\n`,
  );
}
