/** The files of installations of etcd, for a directory that stands for a host. */
import fs, { mkdirSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { Socket } from 'node:net';
import { dirname, join } from 'node:path';
import type { TestContext } from 'node:test';
import { readProcessFile } from '../../src/host/processes.ts';
import { scratch } from './scratch.ts';

/** Paths at which etcdkit compares a root with the machine that it runs on: the data of an etcd, and the sockets. */
const MACHINE_PATH = /^\/(?:var\/lib\/(?:etcd|rancher|db)|srv\/etcd|proc\/net\/tcp)/;

const groupOf = (pid: string): string | undefined =>
  readProcessFile(`/proc/${pid}/stat`)?.split(') ').at(-1)!.split(' ')[2];

const ETCD_PORTS = [2379, 2380, 2381];

let isMachineHidden = false;

/** Hides those paths, etcd's ports and other process groups until the test ends, so that it cannot find the machine's etcd. */
function hideMachine(t: TestContext): void {
  if (isMachineHidden) return;
  isMachineHidden = true;
  const { statSync, readFileSync, readdirSync } = fs;
  for (const name of ['statSync', 'readFileSync'] as const) {
    const read = fs[name] as (path: string, options: unknown) => unknown;
    const hiding: typeof read = (path, options) =>
      read(MACHINE_PATH.test(path) ? `/absent${path}` : path, options);
    Object.assign(fs, { [name]: hiding });
  }
  const group = groupOf('self');
  const list = (path: string, options?: BufferEncoding): unknown =>
    path === '/proc'
      ? readdirSync(path).filter((name) => /^\d/.test(name) && groupOf(name) === group)
      : readdirSync(path, options);
  Object.assign(fs, { readdirSync: list });
  syncBuiltinESMExports();
  // oxlint-disable-next-line typescript/unbound-method -- It is called with its own `this`.
  const { connect } = Socket.prototype;
  Socket.prototype.connect = function (this: Socket, ...args: unknown[]) {
    const [options] = args.flat() as [{ port?: unknown }];
    if (ETCD_PORTS.includes(Number(options.port))) options.port = 0;
    return Reflect.apply(connect, this, args) as Socket;
  };
  t.after(() => {
    Object.assign(fs, { statSync, readFileSync, readdirSync });
    syncBuiltinESMExports();
    Socket.prototype.connect = connect;
    isMachineHidden = false;
  });
}

/** Returns a new root with these files. */
export function hostTree(t: TestContext, files: Readonly<Record<string, string | Uint8Array>>): string {
  hideMachine(t);
  const root = scratch(t);
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content);
  }
  return root;
}

interface PodOptions {
  args: readonly string[];
  image?: string;
  /** The directory of the host that the pod sees as /var/lib/etcd. */
  dataPath?: string;
  uid?: number;
}

/** Returns a manifest in the form that kubeadm 1.34 writes, without its probes. */
export function podManifest({
  args,
  image = 'etcd:3.6.5-0',
  dataPath = '/var/lib/etcd',
  uid = 0,
}: PodOptions): string {
  return `apiVersion: v1
kind: Pod
metadata:
  name: etcd
  namespace: kube-system
spec:
  containers:
  - command:
    - etcd
${args.map((word) => `    - ${word}\n`).join('')}    image: ${image}
    name: etcd
    volumeMounts:
    - mountPath: /var/lib/etcd
      name: etcd-data
    - mountPath: /etc/kubernetes/pki/etcd
      name: etcd-certs
  hostNetwork: true
  securityContext:
    runAsUser: ${uid}
    runAsGroup: ${uid}
  volumes:
  - hostPath:
      path: /etc/kubernetes/pki/etcd
    name: etcd-certs
  - hostPath:
      path: ${dataPath}
    name: etcd-data
`;
}

/** The unit of Debian 12, without the lines that do not concern the settings. */
export const UNIT_TEXT = `[Unit]
Description=etcd

[Service]
Environment=DAEMON_ARGS=
Environment=ETCD_NAME=%H
Environment=ETCD_DATA_DIR=/var/lib/etcd/default
EnvironmentFile=-/etc/default/%p
User=etcd
#ExecStart=/bin/sh -c "GOMAXPROCS=$(nproc) /usr/bin/etcd $DAEMON_ARGS"
ExecStart=/usr/bin/etcd $DAEMON_ARGS

[Install]
WantedBy=multi-user.target
`;
