/**
 * Downgrades by one minor version, as etcd allows. A single member needs no agreement, so the cluster and storage
 * versions change immediately; etcd's monitor takes a few seconds. etcd v3.6 server/etcdserver/v3_server.go,
 * server/etcdserver/version.
 */
import type { MessageInit } from '../../format/proto/field.ts';
import {
  DOWNGRADE_ACTION,
  downgradeRequest,
  downgradeResponse,
} from '../../format/proto/maintenance-service.ts';
import type { Value } from '../../format/proto/message.ts';
import { RpcError, STATUS } from '../../rpc/status.ts';
import {
  formatFull,
  formatMinor,
  type MinorVersion,
  parseVersion,
  type Version,
} from '../../store/versions.ts';
import type { Core } from '../core.ts';
import { emulationOf } from '../emulation.ts';
import { etcdError, rpcErrorOf } from '../rpc-errors.ts';
import type { UnaryHandler } from '../transport/handler-types.ts';
import { clusterVersionOf, downgradeOf, setStorageVersion } from '../versions.ts';
import { unary } from './method.ts';

type Answer = MessageInit<Value<typeof downgradeResponse>>;

/** Returns the Downgrade handler. Cancelling a downgrade restores the `emulated` version. */
export function downgradeHandler(core: Core, emulated: Version): UnaryHandler {
  const downgrade = new Downgrade(core, emulated);
  return unary(downgradeRequest, downgradeResponse, ({ action, version }) => {
    switch (action) {
      case DOWNGRADE_ACTION.validate:
        return downgrade.answer(downgrade.validate(version).current);
      case DOWNGRADE_ACTION.enable:
        return downgrade.enable(version);
      case DOWNGRADE_ACTION.cancel:
        return downgrade.cancel();
      default:
        throw new RpcError(STATUS.unknown, 'etcdserver: unknown method');
    }
  });
}

class Downgrade {
  readonly #core: Core;
  readonly #emulated: Version;
  /** Whether a downgrade is only recorded, not carried out. etcd 3.5 takes no action until an older etcd starts. */
  readonly #isMarkOnly: boolean;

  constructor(core: Core, emulated: Version) {
    this.#core = core;
    this.#emulated = emulated;
    this.#isMarkOnly = emulationOf(emulated).onlyMarksDowngrade;
  }

  /** Returns a response with the cluster version at the time of the request. */
  answer(version: MinorVersion): Answer {
    const text = this.#isMarkOnly ? formatFull(version) : formatMinor(version);
    return { header: this.#core.header(), version: text };
  }

  #current(): MinorVersion {
    const current = clusterVersionOf(this.#core.backend);
    if (!current) throw etcdError('etcdserver: cluster version not found during downgrade');
    return current;
  }

  validate(version: string): { current: MinorVersion; target: MinorVersion } {
    const target = parseVersion(version);
    if (!target) throw etcdError('etcdserver: wrong downgrade target version format');
    const current = this.#current();
    if (target.major !== current.major || target.minor !== current.minor - 1)
      throw etcdError('etcdserver: invalid downgrade target version');
    if (downgradeOf(this.#core.backend).isEnabled)
      throw etcdError('etcdserver: cluster has a downgrade job in progress');
    return { current, target };
  }

  async enable(version: string): Promise<Answer> {
    const { log } = this.#core;
    try {
      const { current, target } = this.validate(version);
      const ver = formatFull(target);
      await this.#core.propose({ downgradeInfoSet: { enabled: true, ver } });
      await this.#become(target);
      log.info({ 'target-version': ver }, 'The server is ready to downgrade');
      return this.answer(current);
    } catch (error) {
      log.warn({ error: rpcErrorOf(error).message }, 'reject downgrade request');
      throw error;
    }
  }

  async cancel(): Promise<Answer> {
    const current = this.#current();
    if (downgradeOf(this.#core.backend).isEnabled) {
      await this.#core.propose({ downgradeInfoSet: { enabled: false, ver: '' } });
      await this.#become(parseVersion(this.#emulated)!);
    } else {
      const error = etcdError('etcdserver: no inflight downgrade job');
      // Only etcd 3.5 returns this error to the client. Later versions log it and report success.
      if (this.#isMarkOnly) throw error;
      this.#core.log.warn({ error: error.message }, 'failed to cancel downgrade');
    }
    return this.answer(current);
  }

  async #become(version: MinorVersion): Promise<void> {
    if (this.#isMarkOnly) return;
    await this.#core.propose({ clusterVersionSet: { ver: formatFull(version) } });
    setStorageVersion(this.#core.backend, version);
  }
}
