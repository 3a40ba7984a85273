import { it } from 'vitest';
import { expectEventsHandledOnce } from '../e2e/concurrent-events.ts';

it('30 events from three nodes are each handled once, in order per app, while peers and Consul restart', () =>
  expectEventsHandledOnce(5, 6));
