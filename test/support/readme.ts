/** Reads the commands in the README. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from './project.ts';

export const README = readFileSync(join(projectRoot(), 'README.md'), 'utf8');

const BLOCK = /^```.*\n([^]*?)^```$/gm;
/** Commands with a selection of the lines that they print. */
export const TRANSCRIPT = /^```console\n([^]*?)^```$/m.exec(README)![0];
const INSTALL = /^## Install\n[^]*?(?=^## )/m;

/** Returns the commands of each code block, without comments. An inline command counts as a block of its own. */
function blocksIn(text: string): string[][] {
  const fenced = Array.from(text.matchAll(BLOCK), ([, block = '']) =>
    block
      .replace(/\\\n */g, '')
      .split('\n')
      .map((line) => line.replace(/(?:^| +)#.*/, ''))
      .filter(Boolean),
  );
  // Inline code is a command if it has several words and is not a flag.
  const inline = Array.from(text.replace(BLOCK, '').matchAll(/`([^`]+)`/g), ([, code = '']) => code);
  return [...fenced, ...inline.filter((code) => /^[^-].* /.test(code)).map((code) => [code])];
}

/** Commands that need the files of a release. */
export const INSTALL_BLOCKS = blocksIn(INSTALL.exec(README)![0]);
/** All other commands. */
export const USAGE_BLOCKS = blocksIn(README.replace(INSTALL, '').replace(TRANSCRIPT, ''));
