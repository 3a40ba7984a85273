import { once } from 'node:events';
import { trafficSocket } from '../../render/traffic.ts';
import type { Core, Feature } from '../feature.ts';
import { serveTrafficGate } from './gate.ts';

/** Applies the rate limits of apps, and queues the requests beyond their cap. */
export const trafficFeature = ({ config, watched }: Core): Feature => ({
  tasks: {
    'rate limits and queues': async (signal) => {
      const server = await serveTrafficGate(watched.view.get, trafficSocket(config.run));
      if (!signal.aborted) await once(signal, 'abort');
      await server.close();
    },
  },
});
