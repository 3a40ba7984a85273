import { WITHDRAWN_PREFIX } from '../../app/keys.ts';
import { systemClock } from '../../lib/clock.ts';
import { CoveyError } from '../../lib/errors.ts';
import { sleep } from '../../lib/sleep.ts';
import { createWatched } from '../../lib/watched.ts';
import { publishedFactsOf } from '../../observed/node-facts.ts';
import type { Core, Feature } from '../feature.ts';
import { createProxyCheck, haproxyAccepts, PROXIES_UNCHECKED } from './proxy-check.ts';
import {
  createHealthTracker,
  type IngressNode,
  type IngressReport,
  type NodeHealth,
  publicAddressesOf,
} from './serving-nodes.ts';
import type { WithdrawalSource } from './withdrawal.ts';

const CHECK_INTERVAL_MS = 1_000;
const TRACK_INTERVAL_MS = 500;

/** A peer whose lease is this old is not just restarting, and its apps are about to fail over. */
const PEER_LOST_AFTER_MS = 17_000;

/** A way to direct clients to the nodes: DNS records or the floating IP. */
interface IngressMethod {
  /** Nodes are checked only while a method is configured. Set `watched.memory` after a change. */
  isConfigured(): boolean;
  withdrawal: WithdrawalSource;
}

export interface Ingress {
  addMethod(method: IngressMethod): void;
  /** Returns the members other than witnesses. Empty until a method is configured. */
  nodes(): IngressNode[];
  /** Resolves once `nodes` reflects probes that started after the call. */
  refresh(signal: AbortSignal): Promise<void>;
  /** Returns the public addresses of all nodes, even if no method is configured. */
  publicAddresses(): { node: string; address: string; isDefault: boolean }[];
  /** @throws CoveyError `refused` if a live node does not report whether it serves */
  assertSupported(): void;
  /** Asks all methods whether clients have stopped going to a node. */
  withdrawal: WithdrawalSource;
  tasks: Feature['tasks'];
}

/** Determines which nodes may receive clients, for DNS records and the floating IP. */
export function createIngress({ config, consul: { kv }, gossip, proxies, watched, cluster }: Core): Ingress {
  const methods: IngressMethod[] = [];
  const isConfigured = (): boolean => methods.some((method) => method.isConfigured());
  const tracked = createWatched<{ startedAt: number; nodes: NodeHealth[] }>({ startedAt: 0, nodes: [] });
  let withdrawn: ReadonlySet<string> | undefined;

  const reports = (): IngressReport[] =>
    (gossip.members() ?? []).flatMap((member) => {
      const state = gossip.states().get(member.name);
      const facts = state && publishedFactsOf(state);
      if (member.state === 'left' || facts?.peer?.witness) return [];
      const isReached = !gossip.contacts().get(member.name)?.failures;
      const { lease, silentFor = 0 } = cluster.memory.lease(member.name) ?? {};
      const hasLostApps = lease?.watched && lease.guarded && silentFor > PEER_LOST_AFTER_MS;
      // Without its peer or Docker, a node cannot route to the new masters of its apps.
      const isBroken = facts?.fault?.part === 'docker' || (!isReached && hasLostApps === true);
      return { member, fact: facts?.ingress, isReached, isBroken };
    });

  async function untilConfigured(signal: AbortSignal): Promise<void> {
    for await (const _ of watched.memory.changes(signal)) if (isConfigured()) return;
  }

  async function publishProxyChecks(signal: AbortSignal): Promise<void> {
    const check = createProxyCheck(config, proxies);
    while (!signal.aborted && !config.witness) {
      const isNeeded = isConfigured();
      const result = isNeeded ? await check() : PROXIES_UNCHECKED;
      gossip.publish('ingress', new Map([[undefined, { ...result, addresses: config.publicAddresses }]]));
      await (isNeeded ? sleep(CHECK_INTERVAL_MS, signal) : untilConfigured(signal));
    }
  }

  async function trackNodes(signal: AbortSignal): Promise<void> {
    let track: ReturnType<typeof createHealthTracker> | undefined;
    while (!signal.aborted) {
      const isNeeded = isConfigured();
      const isReady = isNeeded && withdrawn && gossip.members();
      track = isReady ? (track ?? createHealthTracker(haproxyAccepts, systemClock.now)) : undefined;
      tracked.set(
        track ? { startedAt: systemClock.now(), nodes: await track(reports()) } : { startedAt: 0, nodes: [] },
      );
      await (isNeeded ? sleep(TRACK_INTERVAL_MS, signal) : untilConfigured(signal));
    }
  }

  async function watchWithdrawn(signal: AbortSignal): Promise<void> {
    for await (const { entries } of kv.watch(WITHDRAWN_PREFIX, signal))
      withdrawn = new Set(entries.map(({ key }) => key.slice(WITHDRAWN_PREFIX.length)));
  }

  const withdrawal: WithdrawalSource = async (node, signal) => {
    const isWitness = gossip.members() && !reports().some(({ member }) => member.name === node);
    return isWitness
      ? []
      : (await Promise.all(methods.map((method) => method.withdrawal(node, signal)))).flat();
  };

  return {
    addMethod: (method) => void methods.push(method),
    nodes: () =>
      tracked.get().nodes.map((node) => ({ ...node, isWithdrawn: withdrawn?.has(node.name) ?? false })),
    refresh: async (signal) => {
      const calledAt = systemClock.now();
      await tracked.until(({ startedAt }) => startedAt >= calledAt || undefined, signal);
    },
    publicAddresses: () =>
      reports().flatMap((report) =>
        publicAddressesOf(report).map((address) => ({
          node: report.member.name,
          address,
          isDefault: report.fact?.addresses.length === 0,
        })),
      ),
    assertSupported: () => {
      const silent = reports().find(({ member, fact }) => member.state === 'alive' && !fact);
      if (silent)
        throw new CoveyError('refused', `${silent.member.name} does not report whether it serves clients.`, {
          hint: 'If its peer is starting, try again. Otherwise start the peer, or finish the upgrade of the cluster.',
        });
    },
    withdrawal,
    tasks: {
      'proxy checks': publishProxyChecks,
      'serving nodes': trackNodes,
      'withdrawn nodes': watchWithdrawn,
    },
  };
}
