import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, it, vi } from 'vitest';
import { run } from '../../../lab/run.ts';
import { probeCheckSite } from '../../../src/proxy/probe-check-site.ts';
import {
  onlyResponding,
  sampleResponders,
  schemes,
  startClients,
  untilBothRespond,
} from './balance-clients.ts';
import {
  apply,
  isUpOn,
  nodes,
  receivedEnd,
  requestVia,
  startServer,
  stopServer,
  useBalance,
  withDeadUpstream,
} from './balance-nodes.ts';

useBalance();

describe('an app on two nodes', () => {
  it('is reported as up to a peer only while it responds on that node and is in load balancing', async () => {
    expect(await isUpOn('n2')).toBe(true);
    await apply({ n2: { out: 'leaving' } });
    expect(await isUpOn('n2')).toBe(false);
    await apply();
    await stopServer('n2');
    expect(await isUpOn('n2')).toBe(false);
    await startServer('n2');
    expect(await isUpOn('n2')).toBe(true);
    expect(
      await probeCheckSite(
        '/nowhere.sock',
        'shop',
        { checks: 1, scheme: 'http' },
        new AbortController().signal,
      ),
    ).toBe(false);
  });

  it('is served by both nodes, whichever node receives the request', async () => {
    await untilBothRespond();
  });

  it('drops a node within 3 s if its container stops responding, and adds it back when it recovers', async () => {
    await untilBothRespond();
    const clients = startClients();
    const stoppedAt = performance.now();
    await stopServer('n2');
    await expect
      .poll(() => sampleResponders(3), { timeout: 20_000, interval: 100 })
      .toEqual(onlyResponding('n1'));
    const { failures } = await clients.stop();
    await startServer('n2');
    expect(Math.max(0, ...failures.map(({ at }) => at - stoppedAt))).toBeLessThan(3_000);
    // HAProxy retries a GET on another node.
    expect(failures.filter(({ what }) => /http status 50[23]$/.test(what))).toEqual([]);
    expect(failures.filter(({ took }) => took >= 3_000)).toEqual([]);
    await untilBothRespond();
  });

  it('retries a request that kills its connection on at most one other node', async () => {
    await untilBothRespond();
    receivedEnd.length = 0;
    expect(await requestVia('n1', 'http', '/end')).toBe('status 503');
    // On a keep-alive connection, Caddy retries the same server once, so ignore repetitions.
    expect(receivedEnd.filter((name, index) => name !== receivedEnd[index - 1])).toHaveLength(2);
  });

  it('falls back to the master if no node has all of its containers responding', async () => {
    await untilBothRespond();
    await apply({}, withDeadUpstream());
    await expect
      .poll(() => sampleResponders(3), { timeout: 20_000, interval: 100 })
      .toEqual(onlyResponding('n1'));
    await apply();
    await untilBothRespond();
  });

  it('drops a node within 3 s if the node stops responding entirely', async () => {
    await untilBothRespond();
    const { haproxyContainer } = nodes.n2.settings;
    const stoppedAt = performance.now();
    // A paused HAProxy still accepts connections but never responds, which is worse than a dead
    // one.
    await run(['docker', 'pause', haproxyContainer]);
    const failures: number[] = [];
    try {
      while (performance.now() - stoppedAt < 6_000) {
        for (const scheme of schemes) {
          const startedAt = performance.now();
          if ((await requestVia('n1', scheme)) !== 'n1') failures.push(startedAt - stoppedAt);
        }
      }
    } finally {
      await run(['docker', 'unpause', haproxyContainer]);
    }
    expect(Math.max(0, ...failures)).toBeLessThan(3_000);
    await untilBothRespond();
  });

  it("closes a client's connection if its node is dropped during the handshake between the nodes", async () => {
    await untilBothRespond();
    const signal = AbortSignal.timeout(60_000);
    const onServer = (command: string) => nodes.n1.runtime(`${command} app-shop-https/n2`, signal);
    await onServer('disable health');
    await run(['docker', 'pause', nodes.n2.settings.haproxyContainer]);
    try {
      // One of two requests goes to n2. If it is redispatched before the shutdown, try again.
      const shutDownHandshake = async () => {
        const requests = [requestVia('n1', 'https'), requestVia('n1', 'https')];
        await Promise.race(requests);
        await onServer('shutdown sessions server');
        return (await Promise.all(requests)).find((result) => result !== 'n1');
      };
      expect(await vi.waitUntil(shutDownHandshake, 30_000)).toMatch(/disconnected|ECONNRESET/);
    } finally {
      await run(['docker', 'unpause', nodes.n2.settings.haproxyContainer]);
      await onServer('enable health');
    }
  });

  it('loses no request while a node is updated, if the node is first removed from load balancing', async () => {
    await untilBothRespond();
    const clients = startClients();
    await apply({ n2: { out: 'leaving' } });
    // The delay is intended: after it, every HAProxy has checked the node, as in the `balance`
    // step.
    await pause(2_000);
    await apply({ n2: { out: 'gone' } });
    await nodes.n2.caddy.idle();
    await stopServer('n2');
    expect(await sampleResponders(4)).toEqual(onlyResponding('n1'));
    await startServer('n2');
    await apply();
    await untilBothRespond();
    const { count, failures } = await clients.stop();
    expect(failures.map(({ what }) => what)).toEqual([]);
    expect(count).toBeGreaterThan(100);
  });

  it('is served by the other node while the master holds requests, and by both after the hold', async () => {
    await untilBothRespond();
    const clients = startClients();
    await apply({}, {}, 'held');
    await stopServer('n1');
    // The delay is intended, as above. After it, no new request goes to the master, and the
    // requests held there must still be connected.
    await pause(2_000);
    expect(await sampleResponders(4)).toEqual(onlyResponding('n2'));
    await startServer('n1');
    await apply({}, {}, 'returned');
    await untilBothRespond();
    await apply();
    const { failures } = await clients.stop();
    expect(failures.map(({ what }) => what)).toEqual([]);
  });

  it('loses no request when a second node is added', async () => {
    await apply({}, { balanced: { nodes: ['n1'], services: ['web'], hosts: ['shop.example.com'] } });
    expect(await sampleResponders(4)).toEqual(onlyResponding('n1'));
    const clients = startClients();
    await apply();
    await untilBothRespond();
    const { failures } = await clients.stop();
    expect(failures.map(({ what }) => what)).toEqual([]);
  });
});
