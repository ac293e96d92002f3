/** Rows of `flagEffectTests` for the flags that select a server or a host. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pod } from './doctor-facts.ts';

/** The flags that only `readConnection` reads, and whose effect needs a server with TLS or users. */
const CONNECTION_TEST = 'ui/connection-flags.test.ts';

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
    'insecure-skip-tls-verify': CONNECTION_TEST,
    'dial-timeout': CONNECTION_TEST,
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
