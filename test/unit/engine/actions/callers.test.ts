import { expect, it } from 'vitest';
import { isKnownCaller } from '../../../../src/engine/actions/partial/callers.ts';

const ROUTED = { networks: { default: null, cluster: null } };

it.each([
  ['a worker', false, { networks: { default: null } }],
  ['a dependent', true, { networks: { default: null }, depends_on: { web: {} } }],
  ['a service that may forward its own requests', true, ROUTED],
])('whether %s rules out start-first for a service with a domain: %s', (_, expected, kept) => {
  const networks = { default: {}, cluster: { name: 'cluster_default', external: true } };
  const release = { dir: '/deploy/shop', model: { services: { kept, web: ROUTED }, networks } };
  const app = { next: release, running: release, containersOf: () => [{ state: 'running' }] };
  expect(isKnownCaller('kept', 'web', app)).toBe(expected);
});
