/** Three real members that a test can kill, stop, freeze and cut off from their peers. */
import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { join } from 'node:path';
import {
  endpointStatus,
  type EtcdServer,
  startCluster,
  startEtcd,
  type StartOptions,
  untilHealthy,
  type Version,
} from './etcd.ts';
import { freePorts } from './server.ts';

export type Fault = 'kill' | 'stop' | 'freeze' | 'partition';

const FLAGS = ['--heartbeat-interval=50', '--election-timeout=500', '--grpc-keepalive-min-time=100ms'];

interface PeerConnection {
  socket: Socket;
  from: bigint | undefined;
  to: number;
}

export class FaultyCluster {
  servers: EtcdServer[] = [];
  /** Member ids, in the order of `servers`. */
  ids: bigint[] = [];
  readonly #options: Array<StartOptions & { name: string }> = [];
  readonly #proxies: Server[] = [];
  readonly #connections = new Set<PeerConnection>();
  #isolated: number | undefined;

  async start(version: Version, folder: string): Promise<void> {
    for (const [index, name] of ['a', 'b', 'c'].entries()) {
      const [client, peer, hidden] = (await freePorts(3)) as [number, number, number];
      const proxy = createServer({ noDelay: true }, (socket) => this.#forward(socket, index, hidden));
      this.#proxies.push(proxy);
      await once(proxy.listen(peer, '127.0.0.1'), 'listening');
      const args = [...FLAGS, `--listen-peer-urls=http://127.0.0.1:${hidden}`];
      this.#options.push({
        name,
        dataDir: join(folder, name),
        ports: { client, peer },
        args,
        timeoutMs: 60_000,
      });
    }
    this.servers = await startCluster(version, this.#options);
    this.ids = await Promise.all(
      this.servers.map(async (server) => (await endpointStatus(server)).header.memberId),
    );
  }

  /** Passes the traffic of a peer on. Raft's HTTP requests name their sender in a header. */
  #forward(socket: Socket, to: number, port: number): void {
    const connection: PeerConnection = { socket, from: undefined, to };
    const far = connect({ port, host: '127.0.0.1', noDelay: true });
    this.#connections.add(connection);
    far.on('error', () => {}).on('close', () => socket.end());
    socket
      .on('error', () => {})
      .on('close', () => {
        this.#connections.delete(connection);
        far.destroy();
      });
    socket.on('data', (chunk: Buffer) => {
      const from = /X-Server-From: (\w+)\r/i.exec(chunk.toString('latin1', 0, 1000))?.[1];
      if (from !== undefined) connection.from = BigInt(`0x${from}`);
      if (this.#isCut(connection)) socket.destroy();
      else far.write(chunk);
    });
    far.pipe(socket);
  }

  #isCut({ from, to }: PeerConnection): boolean {
    return this.#isolated !== undefined && (to === this.#isolated || from === this.ids[this.#isolated]);
  }

  /** Makes a member fail for the duration of `during`, and then waits until all members are healthy. */
  async without(index: number, fault: Fault, during: () => Promise<void>): Promise<void> {
    const server = this.servers[index]!;
    if (fault === 'freeze') process.kill(server.pid, 'SIGSTOP');
    else if (fault === 'partition') this.#isolated = index;
    else await server[fault]();
    for (const connection of this.#connections) if (this.#isCut(connection)) connection.socket.destroy();
    await during();
    if (fault === 'freeze') process.kill(server.pid, 'SIGCONT');
    else if (fault === 'partition') this.#isolated = undefined;
    else this.servers[index] = await startEtcd(server.version, this.#options[index]!);
    await Promise.all(this.servers.map((each) => untilHealthy(each, 60_000)));
  }

  async end(): Promise<void> {
    await Promise.all(this.servers.map((server) => server.kill()));
    for (const { socket } of this.#connections) socket.destroy();
    for (const proxy of this.#proxies) proxy.close();
  }
}
