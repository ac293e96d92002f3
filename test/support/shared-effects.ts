/** Rows of `flagEffectTests` for the flags that select a server or a host. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pod } from './doctor-facts.ts';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { FREE_PORT, nodeTls, startTestServer } from '../server/transport/server-under-test.ts';
import type { SetUp } from './flag-effects.ts';

/** Starts a server without methods, whose certificate no client trusts. */
export const untrustedServer: SetUp = async (_, t) => {
  const { cert, key } = await (await import('./authority.ts')).selfSigned();
  const server = await startTestServer({ listen: { ...FREE_PORT, secure: nodeTls({ cert, key }) } });
  t.after(() => server.close(0));
  return { place: `https://127.0.0.1:${server.ports[0]}` };
};

/** Starts a server that accepts connections, and never answers. */
export const silentServer: SetUp = async (_, t) => {
  const server = createServer((socket) => socket.on('error', () => {}).resume());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => void server.close());
  return { place: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
};

/** Hides the program `flock`. */
export const withoutFlock: SetUp = () => ({ environment: { PATH: '/nonexistent' } });

/** `line` must connect to a server if it has `--endpoints`. */
export function dialEffects(line: string) {
  const dialing = `${line} --endpoints $PLACE --dial-timeout`;
  return {
    'insecure-skip-tls-verify': [
      `${dialing} 10m`,
      '--insecure-skip-tls-verify',
      /self.signed/,
      untrustedServer,
    ],
    'dial-timeout': [`${dialing} 1ms`, '--dial-timeout 23ms', /within 23 ms/, silentServer],
  } as const;
}

/** `line` must connect to a server if it has `--endpoints`. */
export function connectionEffects(line: string) {
  const secure = `${line} --endpoints https://127.0.0.1:0`;
  return {
    endpoints: [line, '--endpoints 127.0.0.1:0', /cannot connect/],
    cacert: [secure, '--cacert absent.pem', /absent\.pem/],
    cert: [`${secure} --key backup.db`, '--cert absent.pem', /absent\.pem/],
    key: [`${secure} --cert backup.db`, '--key absent.pem', /absent\.pem/],
    user: [secure, '--user root', /password of "root" is missing/],
    password: [`${secure} --user root`, '--password secret', /password of "root" is missing/],
    ...dialEffects(line),
  } as const;
}

/** `line` must look for the etcd of the host. It needs {@link plantDisk}. */
export function hostEffects(line: string) {
  return {
    root: [line, '--root disk', /another\s+machine/],
    installation: [`${line} --root disk`, '--installation docker', /another\s+machine/],
  } as const;
}

/** Writes the directory `disk` with the static pod of another machine. */
export function plantDisk(directory: string): void {
  for (const [name, text] of Object.entries({ 'etc/machine-id': 'another', ...pod() })) {
    const path = join(directory, 'disk', name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  }
}
