import { isDeepStrictEqual } from 'node:util';
import type { ClusterContext } from '../../../cluster/context.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { singleLine } from '../../../lib/output-block.ts';
import { backoffDelay, poll } from '../../../lib/retry.ts';
import { sleep } from '../../../lib/sleep.ts';
import type { Fact } from '../../../observed/facts.ts';
import { competeForRole, type RoleConfirmations, type RoleTerm } from '../role-lease.ts';
import type { IngressNode } from '../serving-nodes.ts';
import type { AddressBinding, HostNetwork } from './network.ts';
import type { FloatingIpSettings } from './settings.ts';

const EXTEND_INTERVAL_MS = 1_000;
const INTERFACE_CHECK_INTERVAL_MS = 3_000;
/** Announcements and hook calls repeat, which overrides a late one from the previous holder. */
const ANNOUNCE_INTERVAL_MS = { first: 1_000, longest: 10_000 };
const HOOK_INTERVAL_MS = { first: 10_000, longest: 60_000 };
/** How long a node that failed leaves the role to the others. */
const RETRY_MS = { first: 3_000, longest: 30_000 };

/** A node with its last report about the current settings. */
export interface FloatingIpNode extends IngressNode {
  report: Fact<'floating'> | undefined;
}

export interface HolderDeps extends Pick<ClusterContext, 'node' | 'logger' | 'kv'> {
  network: HostNetwork;
  confirmations: RoleConfirmations;
  nodes(): FloatingIpNode[];
  publish(report: Fact<'floating'>): void;
  /** Runs the hook's `assign` action for every address. */
  assign(signal: AbortSignal): Promise<void>;
}

/** Lower is better. A drained node that works is preferred to a node whose proxies are down. */
function rankOf({ health, isWithdrawn }: IngressNode): number {
  if (health === 'down') return 2;
  return isWithdrawn ? 1 : 0;
}

/** Returns the other nodes that could hold the address now. */
export const standbyNodes = (nodes: readonly FloatingIpNode[], except: string): FloatingIpNode[] =>
  nodes.filter(
    ({ name, health, report }) =>
      name !== except && report?.state === 'standby' && (health === 'serving' || health === 'recovering'),
  );

/** Holds the floating IP whenever this node has its lease, until the signal aborts. Never throws. */
export async function runFloatingIpHolder(
  deps: HolderDeps,
  settings: FloatingIpSettings,
  signal: AbortSignal,
): Promise<void> {
  const { node, network, logger, confirmations } = deps;
  let bindings: AddressBinding[] | undefined;
  let interfaceError = '';
  let failure = { count: 0, error: '', retryAt: 0 };
  let isHolding = false;
  const isAble = (): boolean => bindings !== undefined && performance.now() >= failure.retryAt;
  const self = (): FloatingIpNode | undefined => deps.nodes().find(({ name }) => name === node);

  function publish(): void {
    const idle = isAble() ? 'standby' : 'unable';
    deps.publish({
      changed: settings.changed,
      state: isHolding ? 'holding' : idle,
      error: interfaceError || failure.error,
    });
  }

  function noteFailure(thrown: unknown): void {
    const error = singleLine(asCoveyError(thrown).message);
    if (error !== failure.error) logger.warn(`Cannot assign the floating IP to this node: ${error}`);
    const count = failure.count + 1;
    failure = { count, error, retryAt: performance.now() + backoffDelay(count, RETRY_MS) };
  }

  function hasBetterNode(): boolean {
    const own = self();
    return own === undefined || standbyNodes(deps.nodes(), node).some((other) => rankOf(other) < rankOf(own));
  }

  /** The lifetime never exceeds the lease, so the address disappears even if the peer is killed. */
  async function extend(held: readonly AddressBinding[], term: RoleTerm): Promise<void> {
    for (const binding of held) {
      const seconds = Math.floor(term.remainingMs() / 1000);
      if (seconds >= 1) await network.hold(binding, seconds, term.signal);
    }
  }

  /** Throws only if the first attempt fails. Later, moving a working address would do harm. */
  async function attractTraffic(held: readonly AddressBinding[], until: AbortSignal): Promise<void> {
    for (let round = 1; !until.aborted; round++) {
      try {
        if (settings.hook) await deps.assign(until);
        await Promise.all(held.map((binding) => network.announce(binding, until)));
        failure = { count: 0, error: '', retryAt: 0 };
        isHolding = true;
      } catch (thrown) {
        if (round === 1 || until.aborted) throw thrown;
        noteFailure(thrown);
      }
      publish();
      await sleep(backoffDelay(round, settings.hook ? HOOK_INTERVAL_MS : ANNOUNCE_INTERVAL_MS), until);
    }
  }

  async function perform(term: RoleTerm): Promise<void> {
    const held = bindings ?? [];
    const stop = new AbortController();
    const until = AbortSignal.any([term.signal, stop.signal]);
    const fail = (thrown: unknown): void => {
      if (!until.aborted) noteFailure(thrown);
      stop.abort();
    };
    let attracting: Promise<void> | undefined;
    while (!until.aborted && isDeepStrictEqual(bindings, held) && !hasBetterNode()) {
      await extend(held, term).catch(fail);
      attracting ??= attractTraffic(held, until).catch(fail);
      await sleep(EXTEND_INTERVAL_MS, until);
    }
    stop.abort();
    await attracting;
    isHolding = false;
    publish();
    for (const binding of held) await network.drop(binding);
  }

  async function checkInterfaces(): Promise<void> {
    bindings = await network.bindings(settings, signal);
    interfaceError = '';
    publish();
  }

  const onError = ({ message }: Error): void => {
    bindings = undefined;
    interfaceError = singleLine(message);
    publish();
  };
  const isCandidate = (): boolean => isAble() && self()?.health !== 'uncertain' && !hasBetterNode();
  await Promise.all([
    poll(checkInterfaces, { intervalMs: INTERFACE_CHECK_INTERVAL_MS, onError }, signal),
    competeForRole(deps, { name: 'floating-ip', confirmations, isCandidate, perform }, signal),
  ]);
}
