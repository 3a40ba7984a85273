import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { createReloadThrottle } from '../../../src/proxy/reload-throttle.ts';
import { host } from '../../support/records.ts';
import { openAll, processes } from './pacing-connections.ts';
import { domainsMap, noPacing, PORT, setUp, signal } from './pacing-node.ts';

describe('a change that reloads HAProxy', () => {
  it('leaves existing connections of every kind with the old process', async () => {
    const { node, http, put, port, follow } = await setUp({
      pace: { haproxy: noPacing(), caddy: noPacing() },
    });
    put('mine');
    put('other', { haproxy: port(PORT) });
    await follow();
    const { echo, finish } = await openAll(node);
    const before = { pid: await node.info('Pid'), ...(await processes(node)) };
    put('third', { haproxy: port(2300) });
    await follow();
    expect(await node.info('Pid')).not.toBe(before.pid);
    expect(await processes(node)).toEqual({ reloads: before.reloads + 1, old: before.old + 1 });
    await echo();
    await finish(http.finish);
  });

  it('stops old processes after `edge.linger`, even if clients are still connected', async () => {
    const { node, put, port, follow } = await setUp({
      pace: { haproxy: noPacing(), caddy: noPacing() },
      linger: { time: '1s', processes: 50 },
    });
    put('mine');
    put('other', { haproxy: port(PORT) });
    await follow();
    const { echoing } = await openAll(node);
    put('third', { haproxy: port(2300) });
    await follow();
    await Promise.all(Object.values(echoing).map(({ closed }) => closed));
    await expect.poll(async () => (await processes(node)).old, { timeout: 20_000 }).toBe(0);
    expect((await node.visit(host('mine'))).body).toBe('at once');
  });
});

it('a burst of changes causes one immediate reload and then at most one per second', async () => {
  const { node, put, port, routes, sources, records, served } = await setUp({
    pace: { haproxy: createReloadThrottle(), caddy: createReloadThrottle() },
  });
  const before = await processes(node);
  const startedAt = performance.now();
  for (let i = 1; i <= 30; i++) {
    put(`app${i}`, { haproxy: port(2400 + i) });
    routes.update(sources());
    // The delay is intended: changes come faster than reloads are allowed, but not all in one view.
    await pause(25);
  }
  expect(await served.await('app30', records.get('app30')?.modifyIndex ?? 0, signal)).toBe('');
  const { reloads } = await processes(node);
  const elapsed = Math.floor((performance.now() - startedAt) / 1_000);
  // The first change was applied without waiting for the later ones.
  expect(reloads - before.reloads).toBeGreaterThanOrEqual(2);
  expect(reloads - before.reloads).toBeLessThanOrEqual(1 + elapsed);
  expect(await node.runtime('show backend', signal)).toContain('backend-raw-2430');
  expect((await node.visit(host('app30'))).body).toBe('at once');
});

it('changes that need no HAProxy reload are applied while a reload is pending', async () => {
  let gate = Promise.resolve();
  const { node, put, port, follow, members, routes, sources } = await setUp({
    pace: { haproxy: { waitForTurn: () => gate, pause: () => undefined }, caddy: noPacing() },
  });
  put('mine');
  put('other');
  put('third', { haproxy: port(PORT) });
  await follow();
  const pid = await node.info('Pid');
  const turn = Promise.withResolvers<void>();
  gate = turn.promise;
  members.push({ name: 'n3', address: '192.0.2.9' });
  put('mine', { master: 'n2', ip: '192.0.2.8' });
  put('other', { master: 'n3', ip: '192.0.2.9' });
  put('fourth', { caddyfile: `http://${host('fourth')} {\n\trespond "new here"\n}` });
  routes.update(sources());
  const map = () => node.runtime(`show map ${domainsMap}`, signal);
  await expect.poll(map, { timeout: 20_000 }).toContain(`${host('mine')} node-n2`);
  // HAProxy is first updated for apps that leave the node. New apps follow with Caddy's load.
  const fourth = () => node.visit(host('fourth')).then(({ body }) => body);
  await expect.poll(fourth, { timeout: 20_000 }).toBe('new here');
  // The backend for n3 does not exist yet.
  expect(await map()).toContain(`${host('other')} node-n1`);
  expect(await node.info('Pid')).toBe(pid);
  turn.resolve();
  await follow();
  expect(await map()).toContain(`${host('other')} node-n3`);
  expect(await node.info('Pid')).not.toBe(pid);
});
