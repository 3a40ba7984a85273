import { once } from 'node:events';
import { trafficSocket } from '../../render/traffic.ts';
import type { Core, Feature } from '../feature.ts';
import { blockHandler } from './block-handler.ts';
import { serveTrafficGate } from './gate.ts';
import { TRAFFIC_ACCESS_RULES } from './rules.ts';

/** Blocks clients, applies the rate limits of apps, and queues the requests beyond their cap. */
export const trafficFeature = ({ config, watched, engine }: Core): Feature => ({
  rules: TRAFFIC_ACCESS_RULES,
  handlers: { Cluster: { Block: blockHandler(engine) } },
  tasks: {
    'rate limits and queues': async (signal) => {
      const server = await serveTrafficGate(watched.view.get, trafficSocket(config.run));
      if (!signal.aborted) await once(signal, 'abort');
      await server.close();
    },
  },
});
