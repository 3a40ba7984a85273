import { describe, expect, it } from 'vitest';
import { haproxyDefaults } from '../../../src/render/haproxy/settings.ts';
import { openAll, processes } from './pacing-connections.ts';
import { noPacing, PORT, setUp, signal } from './pacing-node.ts';

const start = async (linger = haproxyDefaults.linger) => {
  const served = await setUp({ pace: { haproxy: noPacing(), caddy: noPacing() }, linger });
  served.put('mine');
  served.put('other', { haproxy: served.port(PORT) });
  await served.follow();
  return { ...served, connections: await openAll(served.node) };
};
const reload = async ({ node }: Awaited<ReturnType<typeof start>>, times: number) => {
  for (let i = 0; i < times; i++) expect(await node.master('reload', signal)).toMatch(/^Success=1/);
};

describe('a long-lived connection of any kind', () => {
  it('has an idle timeout in HAProxy of at least 23 days', async () => {
    const { node, connections, http } = await start();
    const sessions = (await node.runtime('show sess', signal))
      .split('\n')
      .filter((line) => /proto=(tcpv4|tcpv6|unix_stream)/.test(line) && !line.includes('fe=GLOBAL'));
    expect(sessions.length).toBeGreaterThanOrEqual(Object.keys(connections.echoing).length);
    // Read the expiry times that HAProxy reports for each session.
    for (const session of sessions) {
      const expiries = [...session.matchAll(/[rw]ex=([^,\]]+)/g)].map(([, expiry]) => expiry);
      expect(expiries, session).not.toEqual([]);
      for (const expiry of expiries) expect(expiry, session).toMatch(/^2[34]d/);
    }
    await connections.finish(http.finish);
  });

  it('survives 60 reloads, as on a busy day', async () => {
    const served = await start();
    const before = await processes(served.node);
    await reload(served, 60);
    expect(await processes(served.node)).toEqual({ reloads: before.reloads + 60, old: before.old + 1 });
    await served.connections.echo();
    await served.connections.finish(served.http.finish);
  });

  it('is closed once its process has outlived more reloads than `edge.processes` allows', async () => {
    const served = await start({ time: '24h', processes: 2 });
    await reload(served, 2);
    await served.connections.echo();
    await reload(served, 1);
    await Promise.all(Object.values(served.connections.echoing).map(({ closed }) => closed));
    await expect.poll(async () => (await processes(served.node)).old, { timeout: 20_000 }).toBe(0);
  });
});
