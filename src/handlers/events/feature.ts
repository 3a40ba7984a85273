import type { Core, Feature } from '../feature.ts';
import type { StatusFeature } from '../status/index.ts';
import { EVENT_ACCESS_RULES } from './rules.ts';
import { testNotificationHandler } from './test-notification.ts';
import { watchHandler } from './watch.ts';
import { createWebhookLoader } from './webhooks/channels.ts';
import { createWebhooks } from './webhooks/webhooks.ts';

/** Detects cluster events, and sends them to `covey cluster watch` and to the configured webhooks. */
export async function eventsFeature(
  { settings, gossip, proxies, cluster: { node, kv, memory, peer, logger } }: Core,
  { problemTimes }: StatusFeature,
): Promise<Feature> {
  const load = createWebhookLoader(logger);
  const webhooks = createWebhooks(
    { node, memory, problemTimes, gossip, logger, hasLiveRecords: proxies.hasLiveRecords },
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
