/** Starts the Chromium that is on PATH. */
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type Browser, chromium } from 'playwright-core';

export function launchChromium(): Promise<Browser> {
  const folders = process.env['PATH']?.split(delimiter) ?? [];
  const executablePath = folders.map((folder) => join(folder, 'chromium')).find((path) => existsSync(path));
  if (!executablePath) throw new Error('chromium is not on PATH: apt-get install chromium fonts-dejavu-core');
  return chromium.launch({ executablePath });
}
