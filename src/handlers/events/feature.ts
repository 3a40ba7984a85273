import type { Core, Feature } from '../feature.ts';
import type { StatusFeature } from '../status/feature.ts';
import { EVENT_ACCESS_RULES } from './rules.ts';
import { testNotificationHandler } from './test-notification.ts';
import { watchHandler } from './watch.ts';
import { loadWebhooks } from './webhooks/channels.ts';
import { createWebhooks } from './webhooks/webhooks.ts';

/** Detects cluster events, and sends them to `covey watch` and to the configured webhooks. */
export async function eventsFeature(
  { config, gossip, cluster: { node, kv, memory, peer, logger } }: Core,
  { problemTimes }: StatusFeature,
): Promise<Feature> {
  const webhooks = createWebhooks(
    { node, memory, problemTimes, gossip, logger },
    await loadWebhooks(config.webhooks, logger),
  );
  return {
    rules: EVENT_ACCESS_RULES,
    handlers: {
      Cluster: {
        Watch: watchHandler({ node, memory, problemTimes, kv }),
        TestNotification: testNotificationHandler({ node, memory, peer }, webhooks),
      },
      Peer: {
        TestNotification: async (_request, { signal }) => ({ results: await webhooks.sendTest(signal) }),
      },
    },
    tasks: { webhooks: webhooks.run },
    observer: webhooks,
  };
}
