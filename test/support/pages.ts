/** Reads the commands in the README, the guides and the runbooks. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from './project.ts';

/** Sections whose `sh` block a test runs, as the page and its heading. */
export const SECTIONS = {
  start: ['README.md', 'etcdkit'],
  kubectlInReadme: ['README.md', 'Look inside a backup'],
  buildBinary: ['docs/guides/install.md', 'Build the binary'],
  installBinary: ['docs/guides/install.md', 'Binary'],
  buildImage: ['docs/guides/install.md', 'Image'],
  findCause: ['docs/guides/etcd-is-down.md', 'Find the cause'],
  nightlyBackup: ['docs/guides/backups.md', 'Back up every night'],
  followBackup: ['docs/guides/continuous-backup.md', 'Follow a member'],
  backupAlert: ['docs/guides/backups.md', 'Alert on missing backups'],
  weeklyDrill: ['docs/guides/backups.md', 'Prove a restore every week'],
  gateway: ['docs/guides/backups.md', 'Store backups in Azure or Google Cloud'],
  defragCluster: ['docs/guides/free-space.md', 'Defragment a running cluster'],
  weeklyDefrag: ['docs/guides/free-space.md', 'Defragment every week'],
  checkUpgrade: ['docs/guides/upgrade.md', 'Check'],
  kubectlOnBackup: ['docs/guides/inspect.md', 'Use kubectl on a backup'],
  compactedPoint: ['docs/guides/inspect.md', 'Read a point that is compacted'],
  rollBackPrefix: ['docs/guides/prefixes.md', 'Roll back a prefix'],
  copyPrefix: ['docs/guides/prefixes.md', 'Copy a prefix'],
  serveBackup: ['docs/guides/serve.md', 'Serve a backup'],
  serveDirectory: ['docs/guides/serve.md', 'Serve a data directory'],
  allMembersGone: ['docs/guides/runbooks/all-members-gone.md', 'With Docker'],
  restoreCluster: ['docs/guides/restore.md', 'Restore the cluster'],
  restoreInReadme: ['README.md', 'Restore a cluster'],
  wayBack: ['docs/guides/restore.md', 'Return to the data from before a restore'],
  quorumLost: ['docs/guides/runbooks/quorum-lost.md', 'With Docker'],
  deletedNamespace: ['docs/guides/runbooks/deleted-namespace.md', 'With Kubernetes'],
} as const;

/** A command of a `console` block, with a selection of the lines that it prints. */
export interface ShownCommand {
  command: string;
  shown: string[];
}

/** Returns the text of a page. `path` is relative to the project. */
export function readPage(path: string): string {
  return readFileSync(join(projectRoot(), path), 'utf8');
}

/** Returns the code blocks of one language. */
export function blocksIn(text: string, language: 'sh' | 'console'): string[] {
  return Array.from(
    text.matchAll(new RegExp(`^\`\`\`${language}\n([^]*?)^\`\`\`$`, 'gm')),
    ([, block]) => block!,
  );
}

/** Returns the text below each heading of a page. */
export function sectionsOf(path: string): Map<string, string> {
  const sections = readPage(path).split(/^#+ /m).slice(1);
  return new Map(sections.map((text) => [text.split('\n')[0]!, text]));
}

/** Returns the `sh` commands of a section, without their comments. */
export function commandsIn(name: keyof typeof SECTIONS): string[] {
  const [path, heading] = SECTIONS[name];
  const script = blocksIn(sectionsOf(path).get(heading)!, 'sh').join('');
  return script.replaceAll(/ +#.*/g, '').trimEnd().split('\n');
}

/** Returns the commands of all `console` blocks in a text. */
export function shownCommandsIn(text: string): ShownCommand[] {
  const parts = blocksIn(text, 'console').flatMap((block) => block.split(/^\$ /m).slice(1));
  return parts.map((part) => {
    const [command = '', ...shown] = part.trimEnd().split('\n');
    return { command, shown };
  });
}
