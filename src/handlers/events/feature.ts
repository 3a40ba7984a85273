import type { ClusterContext } from '../../cluster/context.ts';
import { ifAvailable } from '../../cluster/memory.ts';
import type { NotificationResult } from '../../generated/covey/v1/NotificationResult.ts';
import { asCoveyError, nodeNotFoundError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import type { AccessFeature } from '../access/index.ts';
import type { Core, Feature } from '../feature.ts';
import type { StatusFeature } from '../status/index.ts';
import { EVENT_ACCESS_RULES } from './rules.ts';
import { watchHandler } from './watch.ts';
import { createWebhookLoader } from './webhooks/channels.ts';
import { uiOriginOf } from './webhooks/links.ts';
import { createWebhooks, type Webhooks } from './webhooks/webhooks.ts';

/** Detects cluster events, and sends them to `covey cluster watch` and to the configured webhooks. */
export async function eventsFeature(
  { settings, gossip, proxies, peers, cluster: { node, kv, memory, peer, logger } }: Core,
  { problemTimes }: StatusFeature,
  { admission }: Pick<AccessFeature, 'admission'>,
): Promise<Feature> {
  const uiOrigin = () =>
    uiOriginOf({
      sites: settings.login.get().sites,
      address: ifAvailable(() => memory.members())?.find(({ name }) => name === node)?.address,
      port: peers.port,
      acceptsBrowsers: peers.tls !== undefined && admission.acceptsTokens(),
    });
  const load = createWebhookLoader(logger);
  const webhooks = createWebhooks(
    { node, memory, problemTimes, gossip, logger, uiOrigin, hasLiveRecords: proxies.hasLiveRecords },
    await load(settings.webhooks.get()),
  );
  return {
    rules: EVENT_ACCESS_RULES,
    handlers: {
      Cluster: {
        Watch: watchHandler({ node, memory, problemTimes, kv, hasLiveRecords: proxies.hasLiveRecords }),
        TestNotification: testNotificationHandler({ node, memory, peer }, webhooks),
      },
      Peer: {
        TestNotification: async (_request, { signal }) => ({ results: await webhooks.sendTest(signal) }),
      },
    },
    tasks: {
      webhooks: webhooks.run,
      'webhook settings': async (signal) => {
        for await (const current of settings.webhooks.changes(signal)) webhooks.replace(await load(current));
      },
    },
    observer: webhooks,
  };
}

/** Exceeds the timeout of a delivery by email. */
const NODE_TIMEOUT_MS = 40_000;

/** Has each node send a test message, because any node can become the sender. */
export function testNotificationHandler(
  { node: self, memory, peer }: Pick<ClusterContext, 'node' | 'memory' | 'peer'>,
  webhooks: Pick<Webhooks, 'sendTest'>,
): RpcHandlers['Cluster']['TestNotification'] {
  async function testNode(node: string, signal: AbortSignal): Promise<NotificationResult[]> {
    if (node === self) return await webhooks.sendTest(signal);
    try {
      return (await peer(node).TestNotification({}, { signal, deadline: NODE_TIMEOUT_MS })).results;
    } catch (thrown) {
      const hint = `Run \`covey node list\` to check that the peer of ${node} is running and up to date.`;
      return [{ node, error: asCoveyError(thrown).message, hint }];
    }
  }

  return async ({ node }, { signal }) => {
    const names = memory.nodes().flatMap(({ name = '' }) => (node === '' || name === node ? [name] : []));
    if (names.length === 0) throw nodeNotFoundError(node);
    return { results: (await Promise.all(names.map((name) => testNode(name, signal)))).flat() };
  };
}
