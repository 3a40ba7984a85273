import { expect, it } from 'vitest';
import {
  evaluateReadiness,
  isPeerReady,
  type ReadinessInput,
} from '../../../../src/handlers/metrics/server.ts';

const NOW = 1_000_000;
const good: ReadinessInput = {
  now: NOW,
  isServing: true,
  hasRecords: true,
  hasApplied: true,
  behindSince: undefined,
  isConsulReachable: true,
};

it.each<[string, Partial<ReadinessInput>, boolean, string | undefined]>([
  ['is ready if all checks pass', {}, true, undefined],
  ['is not ready if the gRPC server is not serving', { isServing: false }, false, 'grpc'],
  ['is not ready before the records are loaded', { hasRecords: false }, false, 'records'],
  ['is not ready before the proxies have applied any records', { hasApplied: false }, false, 'proxies'],
  ['is ready if the proxies are less than 30 s behind', { behindSince: NOW - 29_999 }, true, undefined],
  ['is not ready if the proxies are 30 s behind', { behindSince: NOW - 30_000 }, false, 'proxies'],
  ['is ready if Consul is unreachable', { isConsulReachable: false }, true, 'consul'],
])('a peer %s', (_name, overrides, ready, failing) => {
  const checks = evaluateReadiness({ ...good, ...overrides });
  expect(isPeerReady(checks)).toBe(ready);
  const failed = Object.entries(checks).filter(([, { ok }]) => !ok);
  expect(failed.map(([name]) => name)).toEqual(failing === undefined ? [] : [failing]);
});

it('the proxies check reports how long the proxies have been behind', () => {
  const { proxies } = evaluateReadiness({ ...good, behindSince: NOW - 61_000 });
  expect(proxies).toEqual({
    ok: false,
    says: 'The proxies have been behind the app records for 61 s. Run `covey node doctor`.',
  });
});
