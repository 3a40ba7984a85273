import { FLOATING_IP_KEY } from '../../../app/keys.ts';
import { poll } from '../../../lib/retry.ts';
import { createWatched } from '../../../lib/watched.ts';
import { publishedFactsOf } from '../../../observed/node-facts.ts';
import { createPeerClients } from '../../../rpc/peer-client.ts';
import type { Core, Feature } from '../../feature.ts';
import type { SecretsFeature } from '../../secrets/index.ts';
import { loadCredentials } from '../credentials.ts';
import { runHook } from '../hook.ts';
import type { Ingress } from '../ingress.ts';
import { runForEachSetting } from '../run-for-each.ts';
import { createHolderConfirmations } from './confirmations.ts';
import { loadFloatingIp, setFloatingIpHandler } from './handlers.ts';
import { type FloatingIpNode, type HolderDeps, runFloatingIpHolder } from './holder.ts';
import { createHostNetwork } from './network.ts';
import {
  describeFloatingIp,
  floatingIpHolder,
  floatingIpIfLost,
  floatingIpProblems,
  floatingIpWithdrawal,
} from './report.ts';
import { type FloatingIpSettings, parseFloatingIp, type StoredFloatingIp } from './settings.ts';

/** A move that finishes within this time raises no alarm. */
const MAX_MOVE_MS = 15_000;
const OBSERVE_INTERVAL_MS = 1_000;

export interface FloatingIp
  extends Required<Pick<Feature, 'handlers' | 'tasks' | 'problems' | 'trafficIfLost'>> {
  addresses(): string[];
}

/** Keeps a floating IP on one serving node. */
export function createFloatingIp(
  { config, consul: { kv }, gossip, peers, watched, cluster: { node, members, logger } }: Core,
  { vault }: SecretsFeature,
  ingress: Ingress,
): FloatingIp {
  const network = createHostNetwork();
  /** Has at most one element. */
  const stored = createWatched<readonly StoredFloatingIp[]>([]);
  let isOverdue = false;
  // The default clients query Consul for the address, which a restarting agent rejects or delays.
  const peer = createPeerClients({
    ...peers,
    address: async (other) => gossip.members()?.find(({ name }) => name === other)?.address,
  });
  const confirmations = createHolderConfirmations({
    node,
    candidates: () => ingress.nodes().map(({ name }) => name),
    requestPromise: (other, candidates, signal) => peer(other).ConfirmFloatingIp({ candidates }, { signal }),
  });

  const nodesFor = (settings: FloatingIpSettings | undefined): FloatingIpNode[] =>
    ingress.nodes().map((each) => {
      const state = gossip.states().get(each.name);
      const report = state && publishedFactsOf(state).floating;
      return { ...each, report: report?.changed === settings?.changed ? report : undefined };
    });

  async function watchSettings(signal: AbortSignal): Promise<void> {
    for await (const { entries } of kv.watch(FLOATING_IP_KEY, signal)) {
      stored.set(entries.filter(({ key }) => key === FLOATING_IP_KEY).map(parseFloatingIp));
      watched.memory.set();
    }
  }

  async function hold({ settings }: StoredFloatingIp, signal: AbortSignal): Promise<void> {
    if (settings === undefined || config.witness) return;
    const assign: HolderDeps['assign'] = async (until) => {
      const credentials = await loadCredentials({ kv, vault }, settings.secret, until);
      for (const address of settings.addresses)
        await runHook(settings.hook, ['assign', address, node], credentials, until);
    };
    const publish: HolderDeps['publish'] = (report) =>
      gossip.publish('floating', new Map([[undefined, report]]));
    await runFloatingIpHolder(
      { node, kv, logger, network, confirmations, nodes: () => nodesFor(settings), publish, assign },
      settings,
      signal,
    );
    gossip.publish('floating', new Map());
  }

  async function observeHolder({ settings }: StoredFloatingIp, signal: AbortSignal): Promise<void> {
    let heldAt = performance.now();
    const observe = () => {
      if (floatingIpHolder(nodesFor(settings))) heldAt = performance.now();
      const wasOverdue = isOverdue;
      isOverdue = performance.now() - heldAt > MAX_MOVE_MS;
      if (isOverdue !== wasOverdue) watched.memory.set();
    };
    await poll(observe, { intervalMs: OBSERVE_INTERVAL_MS }, signal);
  }

  ingress.addMethod({
    isConfigured: () => stored.get().length > 0,
    withdrawal: async (drained, signal) => {
      const settings = (await loadFloatingIp(kv, signal))?.settings;
      return settings ? [floatingIpWithdrawal(nodesFor(settings), drained)] : [];
    },
  });

  return {
    addresses: () => stored.get().flatMap(({ settings }) => settings?.addresses ?? []),
    handlers: {
      Cluster: {
        FloatingIp: async (_, { signal }) => {
          const current = await loadFloatingIp(kv, signal);
          return describeFloatingIp(current, nodesFor(current?.settings));
        },
        SetFloatingIp: setFloatingIpHandler({ node, kv, vault, members, logger, network, ingress, nodesFor }),
      },
      Peer: {
        ConfirmFloatingIp: async ({ candidates }) => {
          confirmations.promise(candidates);
          return {};
        },
      },
    },
    tasks: {
      'floating IP settings': watchSettings,
      'floating IP': (signal) => runForEachSetting(stored, hold, signal),
      'floating IP holder': (signal) => runForEachSetting(stored, observeHolder, signal),
    },
    problems: () => stored.get().map((each) => floatingIpProblems(each, nodesFor(each.settings), !isOverdue)),
    trafficIfLost: (loss) => stored.get().map(({ settings }) => floatingIpIfLost(nodesFor(settings), loss)),
  };
}
