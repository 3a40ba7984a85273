import { it } from 'vitest';
import { expectEventsHandledOnce } from './concurrent-events.ts';

it('ten events from three nodes are each handled once, in order per app, while peers and Consul restart', () =>
  expectEventsHandledOnce(5, 2));
