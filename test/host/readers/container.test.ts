import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { DockerContainer } from '../../../src/host/docker.ts';
import { matchesInstallation } from '../../../src/host/find.ts';
import { dataDirOf, type Host, lacksSettings, settingPath } from '../../../src/host/host.ts';
import { containerHostsOf, type DockerState, isSidecar } from '../../../src/host/readers/container.ts';
import { Root } from '../../../src/host/root.ts';
import { holdCommands, startCommands, stopCommands } from '../../../src/host/service.ts';
import { hostTree } from '../../support/host-trees.ts';
import { scratch } from '../../support/scratch.ts';

type Changes = { [Key in keyof DockerContainer]?: Partial<DockerContainer[Key]> };

const STOPPED = { State: { Status: 'exited', Pid: 0 } };

const inNetwork = (network: string, alias: string, address: string): Changes => ({
  NetworkSettings: { Networks: { [network]: { IPAddress: address, IPAMConfig: null, Aliases: [alias] } } },
});

/** Returns a running member in the network `app`, with these changes. */
function container(name: string, changes: Changes = {}): DockerContainer {
  const { State, Config, HostConfig, ...others } = changes;
  return {
    Id: `id-${name}`,
    Name: `/${name}`,
    Path: 'etcd',
    Args: ['--data-dir=/data'],
    HostsPath: '/var/lib/docker/containers/id/hosts',
    State: { Status: 'running', Pid: 7, ExitCode: 0, ...State },
    Config: {
      Image: 'etcd:v3.5.18',
      Hostname: 'x',
      User: '',
      WorkingDir: '',
      Env: [],
      Labels: {},
      ...Config,
    },
    HostConfig: {
      NetworkMode: 'app',
      AutoRemove: false,
      RestartPolicy: { Name: 'on-failure', MaximumRetryCount: 5 },
      GroupAdd: null,
      ExtraHosts: null,
      ...HostConfig,
    },
    Mounts: [{ Type: 'volume', Name: 'v', Source: '/volumes/v', Destination: '/data', RW: true }],
    ...inNetwork('app', name, '172.18.0.2'),
    ...others,
  } as DockerContainer;
}

function hostsOf(path: string, containers: DockerContainer[], state: Partial<DockerState> = {}): Host[] {
  const interfaces = [{ address: '172.18.0.1', cidr: '172.18.0.1/16' }];
  return containerHostsOf(
    { engine: 'docker', running: new Map(), containers, volumes: [], interfaces, ...state },
    new Root(path),
  );
}

test("reads the variables, the volume and the user of Bitnami's image", (t) => {
  const root = scratch(t);
  const [host] = hostsOf(root, [
    container('a', {
      Path: '/opt/bitnami/scripts/etcd/entrypoint.sh',
      Args: ['/opt/bitnami/scripts/etcd/run.sh'],
      Config: {
        Image: 'bitnami/etcd',
        User: '1001',
        Env: ['ETCD_NAME=a', 'ETCD_DATA_DIR=', 'APP_VERSION=3.5.21'],
      },
      Mounts: [{ Type: 'bind', Source: '/srv/etcd', Destination: '/bitnami/etcd', RW: true }],
    }),
  ]);
  assert.deepEqual(
    [dataDirOf(host!), host!.settings.values.get('name')?.text, host!.account, host!.release],
    [join(root, 'srv/etcd/data'), 'a', { uid: 1001, gids: [0] }, '3.5.21'],
  );
});

test('ignores the containers that start no member', (t) => {
  const others = [
    container('a', { Args: ['--version'] }),
    container('b', { Args: ['grpc-proxy'] }),
    container('c', { Path: 'wait-for', Args: ['etcd'] }),
    container('d', { Config: { Labels: { 'io.kubernetes.pod.name': 'etcd-a' } } }),
    container('e', { Path: 'sh', Args: ['-c', 'etcdctl --endpoints etcd:2379 get a'] }),
  ];
  assert.deepEqual(hostsOf(scratch(t), others), []);
});

test('leads each name to the container in its own network, and none to a stopped one', (t) => {
  const [host] = hostsOf(scratch(t), [
    container('a'),
    container('b', inNetwork('app', 'peer', '172.18.0.3')),
    container('c', { ...STOPPED, ...inNetwork('app', 'down', '') }),
    container('d', inNetwork('other', 'peer', '172.18.9.9')),
  ]);
  assert.deepEqual(
    ['127.0.0.1', 'peer', 'down', 'd'].map((name) => host!.network!.connectTo.get(name)),
    ['172.18.0.2', '172.18.0.3', '', undefined],
  );
});

test('never takes the loopback of the host for that of a container', (t) => {
  for (const changes of [STOPPED, inNetwork('overlay', 'a', '10.0.1.5')])
    assert.equal(hostsOf(scratch(t), [container('a', changes)])[0]!.network!.connectTo.get('localhost'), '');
});

test('finds a file of a stopped container in the layers of its image', (t) => {
  const root = hostTree(t, { 'lower/tls/a.crt': '', 'tls/a.crt': '' });
  const GraphDriver = { Data: { UpperDir: '/upper', LowerDir: '/init:/lower' } };
  const Args = ['--data-dir=/data', '--cert-file=/tls/a.crt'];
  const [host] = hostsOf(root, [container('a', { ...STOPPED, GraphDriver, Args })]);
  assert.equal(settingPath(host!, 'cert-file'), join(root, 'lower/tls/a.crt'));
});

const NFS = { volumes: [{ Name: 'v', Driver: 'local', Options: { type: 'nfs', device: ':/export' } }] };

for (const [reason, changes, state] of [
  ['on no volume', { Mounts: [] }, {}],
  ['removes its container', { HostConfig: { AutoRemove: true } }, {}],
  ['only while the container runs', {}, NFS],
] as Array<[string, Changes, Partial<DockerState>]>)
  test(`offers no service for a container with the reason: ${reason}`, (t) => {
    const [host] = hostsOf(scratch(t), [container('a', changes)], state);
    assert.deepEqual([host!.service, host!.unmanaged?.includes(reason)], [undefined, true]);
  });

test('does not take an unmounted volume for an empty one', (t) => {
  assert.match(hostsOf(scratch(t), [container('a', STOPPED)], NFS)[0]!.unresolved!, /only while it runs/);
});

test('returns to the recorded restart policy, unless the container has a new one', (t) => {
  const stop = { purpose: 'stop', policy: 'always', path: '/record' } as const;
  const startOf = (changes: Changes): string[] =>
    startCommands(hostsOf(scratch(t), [container('a', changes)])[0]!.service!.control, {
      inactiveUnits: [],
      stop,
    });
  const held = { HostConfig: { RestartPolicy: { Name: 'no', MaximumRetryCount: 0 } } };
  assert.deepEqual(startOf(held), ['docker update --restart always a', 'docker start a']);
  assert.deepEqual(startOf({}), ['docker start a']);
});

const SCRIPT = { Path: '/start.sh', Args: [] };

test('reads a plain line of a shell, also while its container is stopped', (t) => {
  const root = scratch(t);
  const Args = ['-c', 'exec etcd --data-dir /data/a'];
  const [host] = hostsOf(root, [container('a', { ...STOPPED, Path: '/bin/sh', Args })]);
  assert.deepEqual([dataDirOf(host!), host!.unresolved], [join(root, 'volumes/v/a'), undefined]);
});

test('takes the settings behind a script from its process, and the rest from the engine', (t) => {
  const root = scratch(t);
  const running = new Map([['id-a', { args: ['--name=p'], environment: {}, workingDirectory: '/data' }]]);
  const [host] = hostsOf(root, [container('a', SCRIPT)], { running });
  assert.deepEqual(
    [host!.source, dataDirOf(host!), stopCommands(host!.service!.control)],
    ['a', join(root, 'volumes/v/p.etcd'), ['docker stop a']],
  );
});

test('finds the data behind a stopped script, unless another container owns it', (t) => {
  const root = hostTree(t, { 'volumes/v/own/member/snap/db': '' });
  const [script, owner] = hostsOf(root, [
    container('a', { ...STOPPED, ...SCRIPT }),
    container('b', { Args: ['--data-dir=/data/own'] }),
  ]) as [Host, Host];
  assert.deepEqual([dataDirOf(script), lacksSettings(script)], [join(root, 'volumes/v/own'), true]);
  assert.deepEqual([isSidecar(script, [script]), isSidecar(script, [script, owner])], [false, true]);
});

test('controls a container of podman through podman, unless a unit manages it', (t) => {
  const hostWith = (Labels: Record<string, string>): Host =>
    hostsOf(scratch(t), [container('a', { Name: 'a', Config: { Labels } })], { engine: 'podman' })[0]!;
  const { service, root } = hostWith({});
  assert.deepEqual(holdCommands(service!.control, root, 'stop'), ['podman stop a']);
  assert.match(hostWith({ PODMAN_SYSTEMD_UNIT: 'db.service' }).unmanaged!, /^db.service manages/);
});

test('does not control a container that podman would start at a boot', (t) => {
  const root = scratch(t);
  const HostConfig = { RestartPolicy: { Name: 'always', MaximumRetryCount: 0 } };
  const read = (): Host => hostsOf(root, [container('a', { HostConfig })], { engine: 'podman' })[0]!;
  assert.equal(read().unmanaged, undefined);
  mkdirSync(`${root}/etc/systemd/system/default.target.wants/podman-restart.service`, { recursive: true });
  assert.match(read().unmanaged!, /^podman-restart.service is enabled/);
});

test('selects a container by its service, and names its Compose file', (t) => {
  const labels = {
    project: 'app',
    service: 'db',
    'project.config_files': 'c.yml',
    'project.working_dir': '/app',
  };
  const Labels = Object.fromEntries(
    Object.entries(labels).map(([key, text]) => [`com.docker.compose.${key}`, text]),
  );
  const [host] = hostsOf(scratch(t), [container('app-db-1', { Config: { Labels } })]);
  assert.deepEqual(
    [matchesInstallation(host!, 'db'), host!.compose?.recreate],
    [true, 'docker compose -p app -f /app/c.yml up --no-start db'],
  );
});
