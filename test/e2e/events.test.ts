import { it } from 'vitest';
import { eventful } from './eventful.ts';

it('ten events from three nodes are each handled once, in order per app, while peers and Consul restart', () =>
  eventful(5, 2));
