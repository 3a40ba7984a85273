import { expect, it } from 'vitest';
import type { Container } from '../../../../src/docker/engine.ts';
import { createInFlightCounter } from '../../../../src/peer/proxies/in-flight.ts';
import type { UpstreamRequests } from '../../../../src/proxy/caddy/requests.ts';
import { holdId } from '../../../../src/render/haproxy/hold.ts';

const container = (name: string, project = ''): Container =>
  ({ id: name, name, service: name, networks: {}, aliases: {}, project }) as unknown as Container;
const to = (host: string, count: number): UpstreamRequests => ({ host, kind: 'requests', count });

function countInFlight(
  requests: (signal: AbortSignal) => Promise<UpstreamRequests[]>,
  app = 'shop_master.1',
) {
  const counter = createInFlightCounter({
    apps: () => ['shop_master.1'],
    containers: () => [container('web', 'shopmaster1'), container('other')],
    requests,
    signal: new AbortController().signal,
  });
  return counter(holdId(app), 8);
}

it("returns the count once an app's in-flight requests are within the limit", async () => {
  const counts = [40, 20, 5];
  expect(await countInFlight(async () => [to('web', counts.shift() ?? 0), to('other', 90)])).toBe(5);
  // Containers without a project must not be counted for an app that no longer exists.
  expect(await countInFlight(async () => [to('other', 90)], 'gone')).toBe(0);
});

it('returns undefined after the timeout if Caddy hangs or fails', async () => {
  const hanging = (signal: AbortSignal) =>
    new Promise<UpstreamRequests[]>((_, reject) => {
      signal.addEventListener('abort', () => reject(signal.reason), { once: true });
    });
  const failing = () => Promise.reject(new Error('no Caddy'));
  for (const requests of [hanging, failing]) {
    const startedAt = performance.now();
    expect(await countInFlight(requests)).toBeUndefined();
    expect(performance.now() - startedAt).toBeGreaterThan(450);
  }
}, 5_000);
