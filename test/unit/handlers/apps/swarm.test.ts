import { expect, it } from 'vitest';
import type { Kv } from '../../../../src/consul/kv.ts';
import { assertNoSwarmConflicts, loadSwarmClaims } from '../../../../src/engine/claims/conflicts.ts';
import { readHaproxy } from '../../../../src/render/haproxy/checks.ts';
import type { ProxyClaimant } from '../../../../src/render/haproxy/conflicts.ts';

const tcp = (port: number) => ({
  x: { frontend: { mode: 'tcp', bind: [`*:${port}`] }, backends: [{ port: 22, peer_port: 22, ct: 'c' }] },
});
const app = (hosts: string[], port?: number): ProxyClaimant => ({
  name: 'foo',
  urls: [],
  hosts,
  haproxy: port === undefined ? {} : readHaproxy(tcp(port)),
});
/** Loads the claims of swarm keys with these raw Consul values. */
const load = (keys: Record<string, string>) => {
  const entries = Object.entries(keys).map(([key, value]) => ({ key: `swarm/${key}`, value }));
  return loadSwarmClaims({ list: async () => entries } as unknown as Kv, new AbortController().signal);
};
const keys = () =>
  load({
    '': '',
    broken: '{',
    site: '{"domains": ["a.example.com", "b.example.com"]}',
    ssh: JSON.stringify({ haproxy: tcp(2222) }),
  });

it('rejects ports and domains of swarm keys, and names each conflict with its key', async () => {
  const swarm = await keys();
  expect(() =>
    assertNoSwarmConflicts(app(['a.example.com', 'c.example.com'], 2222), undefined, swarm),
  ).toThrow(
    'foo conflicts with a swarm key: bind 2222 belongs to swarm/ssh; domain a.example.com belongs to swarm/site.',
  );
});

it('accepts ports and domains that no swarm key has, or that the app already has', async () => {
  const swarm = await keys();
  assertNoSwarmConflicts(app(['c.example.com'], 2223), undefined, swarm);
  assertNoSwarmConflicts(app(['a.example.com'], 2222), app(['a.example.com'], 2222), swarm);
  expect(() =>
    assertNoSwarmConflicts(app(['a.example.com', 'b.example.com']), app(['a.example.com']), swarm),
  ).toThrow(/: domain b\.example\.com belongs to swarm\/site\.$/);
});
