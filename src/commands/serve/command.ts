/** The `serve` command. */
import { plainContext } from '../../context.ts';
import { printVersion } from '../../ui/print/version.ts';
import { VERSION } from '../../version.ts';
import { TRAITS } from '../../store/versions.ts';
import { type CommandCall, defineCommand } from '../../ui/command.ts';
import { writeOut } from '../../ui/output.ts';
import { SERVE_FLAGS } from '../../host/settings/flags.ts';
import type { ServeOptions, Server } from './serve.ts';

export const serveCommand = defineCommand({
  name: 'serve',
  summary: "Serve etcd's v3 API from a data directory or a read-only backup",
  detail: [
    'Runs a single member on a data directory that stays compatible with etcd.',
    "Accepts etcd's flags, its environment variables (ETCD_NAME for --name), or instead of both a YAML file with --config-file.",
    'Flags that need other members or features that Node lacks are rejected with a reason. Flags that have no effect on a single member are accepted and logged.',
    '--snapshot serves a backup, database or data directory without writing to it; an argument means the same. Without --listen-client-urls, it listens on a socket that only this user can reach, and prints the --endpoints to use.',
  ],
  operands: { usage: '[backup]', min: 0, max: 1, flags: ['snapshot'], upstream: 'own' },
  flags: SERVE_FLAGS,
  hasGoFlags: true,
  formats: [],
  examples: [
    ['serve --data-dir /var/lib/etcd', 'run one member on localhost:2379'],
    ['serve backup.db', 'browse a backup with etcdctl'],
    ['serve --snapshot backup.db --rev 1200', 'serve an earlier revision'],
    ['serve --snapshot backup.db --scratch', 'accept writes and discard them on exit'],
  ],
  run,
});

/** Starts a server in this process, and resolves once it accepts requests. Throws if the data or a port is unusable. */
export async function serve(options: ServeOptions = {}): Promise<Server> {
  return await (await import('./serve.ts')).startEmbedded(options);
}

async function run(call: CommandCall): Promise<void> {
  if (call.given.get('version') === 'true') return await printServerVersion(call);
  const { startServer } = await import('../../server/server.ts');
  const { serveWith } = await import('./run-server.ts');
  try {
    await serveWith(startServer, call);
  } catch (error) {
    if (call.style.compat) throw error;
    const { blameInput } = await import('../../check/input-error.ts');
    const inputs = call.operands.map((path) => ({ path, walDir: call.given.get('wal-dir') }));
    throw await blameInput(error, inputs, plainContext());
  }
}

/** Prints the version. As in etcd, variables and the configuration file are not read. */
async function printServerVersion({ given, style, flags: values }: CommandCall): Promise<void> {
  const { collectSettings } = await import('./settings.ts');
  const { emulatedVersion } = await import('./config.ts');
  const flags = new Map([...given].filter(([name]) => name === 'emulate'));
  const shapes = emulatedVersion(collectSettings({ flags, environment: {} }).settings) ?? style.shapes;
  if (!style.isEtcd) return await printVersion({ flags: values, style: { ...style, shapes } });
  const lines = [
    `etcd Version: ${TRAITS[shapes].release}`,
    `Git SHA: Not provided (etcdkit ${VERSION})`,
    `Go Version: none (Node.js ${process.version})`,
    `Go OS/Arch: ${process.platform}/${process.arch === 'x64' ? 'amd64' : process.arch}`,
  ];
  writeOut(`${lines.join('\n')}\n`);
}
