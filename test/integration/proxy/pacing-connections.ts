import { expect, onTestFinished } from 'vitest';
import { host } from '../../support/records.ts';
import { PORT, signal } from './pacing-node.ts';
import { openSlow, openWebsocket, openWire, type Wire } from './streams.ts';
import type { Node } from './support.ts';

/** Returns the number of reloads and of remaining old workers, as HAProxy's master reports them. */
export async function processes(node: Node): Promise<{ reloads: number; old: number }> {
  const output = await node.master('show proc;quit', signal);
  const old = output.split('# old workers')[1]?.split('#')[0] ?? '';
  return {
    reloads: Number(/\bmaster\s+(\d+)/.exec(output)?.[1]),
    old: old.split('\n').filter((line) => /^\d+/.test(line)).length,
  };
}

/** Opens connections of every kind to both apps, and leaves them active. */
export async function openAll(node: Node) {
  const [http, https, raw] = [await node.port(80), await node.port(443), await node.port(PORT)];
  // Caddy issues the certificates in the background.
  for (const name of ['mine', 'other'])
    await expect
      .poll(() => openWire(https, host(name)).then((wire) => wire.close()), { timeout: 15_000 })
      .toBeUndefined();
  const echoing: Record<string, Wire> = {
    'own websocket': await openWebsocket(http, host('mine'), false),
    'own websocket over TLS': await openWebsocket(https, host('mine'), true),
    websocket: await openWebsocket(http, host('other'), false),
    'websocket over TLS': await openWebsocket(https, host('other'), true),
    'app port': await openWire(raw),
  };
  const keepAlive = await openWire(http);
  const slow: Record<string, Wire> = {
    'own slow response': await openSlow(http, host('mine'), false),
    'slow response': await openSlow(http, host('other'), false),
    'slow response over TLS': await openSlow(https, host('other'), true),
  };
  onTestFinished(() => {
    for (const wire of [keepAlive, ...Object.values(echoing), ...Object.values(slow)]) wire.close();
  });
  const request = `GET / HTTP/1.1\r\nHost: ${host('other')}\r\n\r\n`;
  await keepAlive.exchange(request, 'at once');
  let sequence = 0;
  return {
    /** Expects each WebSocket and TCP connection to still work in both directions. */
    echo: async () => {
      for (const [name, wire] of Object.entries(echoing)) {
        sequence += 1;
        await expect(
          wire.exchange(`${name} ${sequence}\n`, `${name} ${sequence}\n`),
          name,
        ).resolves.toBeDefined();
      }
    },
    /**
     * Expects the idle keep-alive connection to serve another request. A reload would have closed
     * it, which servers are allowed to do.
     */
    reuseKeepAlive: async () => {
      await expect(keepAlive.exchange(request, 'at once'), 'keep-alive connection').resolves.toContain(
        '200 OK',
      );
    },
    /** Completes the slow responses, and expects each to arrive in full. */
    finish: async (finish: () => void) => {
      const remainders = Object.entries(slow).map(async ([name, wire]) => {
        await expect(wire.exchange('', 'second half'), name).resolves.toContain('second half');
      });
      finish();
      await Promise.all(remainders);
    },
    echoing,
  };
}
