/** Three staged hosts of one cluster, whose service only records that it is stopped and started. */
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { LocalMember } from '../../../src/commands/member/local-member.ts';
import { encodeMember } from '../../../src/format/proto/member-json.ts';
import { confChange, ENTRY_TYPE } from '../../../src/format/proto/raftpb.ts';
import { put } from '../../store/apply/state-machine.ts';
import { runCommand } from '../../support/command.ts';
import { SimulatedMember } from '../../support/simulated-member.ts';
import { podHost } from './staged-host.ts';

export const NUMBERS = [1, 2, 3] as const;
export const peerUrlOf = (number: number): string => `http://127.0.0.${number}:0`;
const CLUSTER = NUMBERS.map((number) => `h${number}=${peerUrlOf(number)}`).join();
const CLUSTER_ID = 0xc1n;

/** Returns a member that has applied the start of the cluster, and one write. */
export async function startMember(t: TestContext, number: number): Promise<SimulatedMember> {
  const member = await SimulatedMember.open(t, BigInt(number));
  for (const other of NUMBERS) {
    const row = { id: BigInt(other), name: `h${other}`, peerUrls: [peerUrlOf(other)], isLearner: false };
    const context = encodeMember({ ...row, clientUrls: [peerUrlOf(other)] });
    member.applier.apply(
      member.append(confChange.encode({ nodeId: row.id, context }), ENTRY_TYPE.confChange),
    );
  }
  member.apply({ clusterVersionSet: { ver: '3.6.0' } }, put('common'));
  return member;
}

type DirectoryOptions = Parameters<SimulatedMember['directory']>[0];

export class StagedHost {
  readonly root: string;
  readonly dataDir: string;

  constructor(t: TestContext, number: number, ...flags: string[]) {
    const urls = ['initial-advertise-peer', 'listen-peer'].map(
      (name) => `--${name}-urls=${peerUrlOf(number)}`,
    );
    this.root = podHost(t, `--name=h${number}`, ...urls, `--initial-cluster=${CLUSTER}`, ...flags);
    this.dataDir = join(this.root, 'var/lib/etcd');
  }

  async setData(member: SimulatedMember, options: DirectoryOptions = {}): Promise<this> {
    rmSync(join(this.dataDir, 'member'), { recursive: true, force: true });
    cpSync(await member.directory({ clusterId: CLUSTER_ID, ...options }), this.dataDir, { recursive: true });
    return this;
  }

  async run(line: string) {
    const { stderr, ...result } = await runCommand(['member', ...line.split(' '), '--root', this.root]);
    return { ...result, stderr: stderr.replaceAll(/\s+/g, ' ') };
  }

  /** Returns the receipt. */
  async stop(): Promise<string> {
    return JSON.parse((await this.run('stop --yes --json')).stdout).receipt;
  }
}

/** Replaces the stop and the start of etcd. Returns the list that receives each. */
export function recordService(
  t: TestContext,
  actions: Partial<Record<'stop' | 'start', () => unknown>> = {},
): string[] {
  const events: string[] = [];
  for (const name of ['stop', 'start'] as const)
    t.mock.method(LocalMember.prototype, name, async () => {
      events.push(name);
      await actions[name]?.();
    });
  return events;
}
