import type { Core, Feature } from '../feature.ts';
import type { StatusFeature } from '../status/feature.ts';
import { EVENT_ACCESS_RULES } from './rules.ts';
import { watchHandler } from './watch.ts';
import { createWebhooks, loadUsableWebhooks } from './webhooks/webhooks.ts';

/** Detects cluster events, and sends them to `covey watch` and to the configured webhooks. */
export async function eventsFeature(
  { config, cluster: { node, kv, memory, logger } }: Core,
  { problemTimes }: StatusFeature,
): Promise<Feature> {
  const webhooks = createWebhooks(
    { node, memory, problemTimes, logger },
    await loadUsableWebhooks(config.webhooks, logger),
  );
  return {
    rules: EVENT_ACCESS_RULES,
    handlers: { Cluster: { Watch: watchHandler({ node, memory, problemTimes, kv }) } },
    tasks: { webhooks: webhooks.run },
    observer: webhooks,
  };
}
