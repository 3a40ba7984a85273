import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { createServer, type ServerResponse } from 'node:http';
import { createServer as createSocket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { CoveyError } from '../../../src/lib/errors.ts';
import { createCaddy } from '../../../src/proxy/caddy/caddy.ts';

const forever = new AbortController().signal;

/** A configuration whose load gets a response only after the old servers have shut down. */
const late = { apps: { http: { servers: { srv0: { listen: ['unix//run/http.sock|0600'] } } } } };

/**
 * Starts a fake admin API that rejects the text "bad", with a rate limiter that records its calls.
 * @param unknown an option that this Caddy version does not support
 */
async function setUp(unknown?: string) {
  const directory = await mkdtemp(join(tmpdir(), 'covey-caddy-'));
  const socket = join(directory, 'admin.sock');
  const took: number[] = [];
  const pendingLoads: ServerResponse[] = [];
  const slots: string[] = [];
  const loaded: string[] = [];
  const listening = new Map<string, string[]>();
  const server = createServer(async (request, response) => {
    const startedAt = performance.now();
    let text = '';
    for await (const chunk of request) text += chunk;
    if (request.method === 'GET') {
      const name = /servers\/(\w+)\/listen$/.exec(request.url ?? '')?.[1] ?? '';
      return response.end(JSON.stringify(listening.get(name) ?? null));
    }
    response.statusCode = text === 'bad' || (unknown && text.includes(unknown)) ? 400 : 200;
    took.push(performance.now() - startedAt);
    if (request.url === '/load') loaded.push(text);
    if (request.url === '/load' && text.includes('srv0')) {
      slots.push(/http\.(\d+)\.sock/.exec(text)?.[1] ?? '');
      return pendingLoads.push(response);
    }
    response.end(text === 'odd' ? 'hello' : JSON.stringify({ result: text === 'late' ? late : {} }));
  });
  await new Promise<void>((resolve) => server.listen(socket, resolve));
  onTestFinished(async () => {
    server.close();
    await rm(directory, { recursive: true });
  });
  const rests: number[] = [];
  const turns: AbortSignal[] = [];
  const pace = {
    waitForTurn: async (outdated: AbortSignal) => {
      turns.push(outdated);
      outdated.throwIfAborted();
    },
    pause: (ms: number) => rests.push(ms),
  };
  const links = { http: join(directory, 'http.sock'), https: join(directory, 'https.sock') };
  const paths = { admin: socket, ...links, links };
  const exec = async () => ({ exitCode: 0, stdout: '', stderr: '' });
  const lost: CoveyError[] = [];
  const onLost = (error: CoveyError) => lost.push(error);
  return {
    caddy: createCaddy({ paths, exec, pace, onLost }),
    took,
    rests,
    turns,
    lost,
    /** The bodies of all `/load` requests. */
    loaded,
    /** The listen addresses of the running servers, by server name. */
    listening,
    directory,
    /** Opens the socket of the new configuration. */
    listen: async () => {
      const sites = createSocket((client) => client.destroy());
      await expect.poll(() => pendingLoads.length, { timeout: 20_000 }).toBe(1);
      await new Promise<void>((resolve) =>
        sites.listen(join(directory, `http.${slots.at(-1)}.sock`), resolve),
      );
      onTestFinished(() => {
        sites.close();
      });
    },
    /** Drops the pending `/load` requests without a response. */
    end: () => {
      for (const response of pendingLoads) response.destroy();
    },
  };
}

it('pauses after a load for four times its duration', async () => {
  const { caddy, took, rests } = await setUp();
  const startedAt = performance.now();
  await caddy.load('good', forever);
  const elapsed = performance.now() - startedAt;
  expect(rests).toHaveLength(1);
  expect(rests[0]).toBeGreaterThanOrEqual(Math.min(1_000, 4 * took.reduce((sum, each) => sum + each, 0)));
  expect(rests[0]).toBeLessThanOrEqual(Math.min(1_000, 4 * elapsed));
});

it('does not pause after a rejected load', async () => {
  const { caddy, rests } = await setUp();
  await expect(caddy.load('bad', forever)).rejects.toMatchObject({ code: 'invalid' });
  expect(rests).toEqual([]);
});

it('fails as unavailable if the adapt response is not a configuration', async () => {
  const { caddy } = await setUp();
  await expect(caddy.load('odd', forever)).rejects.toMatchObject({
    code: 'unavailable',
    message: 'Caddy did not return a valid configuration for the Caddyfile.',
  });
});

it('loads nothing if the load becomes outdated while it waits', async () => {
  const { caddy, took, turns } = await setUp();
  const outdated = AbortSignal.abort();
  await expect(caddy.load('good', forever, outdated)).rejects.toThrow();
  expect(turns).toEqual([outdated]);
  expect(took).toEqual([]);
});

it('calls onLost if a load fails after its servers went live', async () => {
  const { caddy, lost, listen, end } = await setUp();
  await Promise.all([caddy.load('late', forever), listen()]);
  expect(lost).toEqual([]);
  end();
  await caddy.idle();
  expect(lost).toEqual([expect.objectContaining({ code: 'unavailable' })]);
});

it.each([
  ['first', [['unix//run/http.17.sock|0600']]],
  ['after the server for ACME challenges', [['127.0.0.1:443'], ['unix//run/http.17.sock|0600']]],
])('removes all sockets except the running slot if its server comes %s', async (_, servers) => {
  const { caddy, listening, directory } = await setUp();
  for (const [index, listen] of servers.entries()) listening.set(`srv${index}`, listen);
  for (const slot of [16, 17]) await writeFile(join(directory, `http.${slot}.sock`), '');
  await caddy.load('good', forever);
  expect((await readdir(directory)).filter((name) => name.startsWith('http.1'))).toEqual(['http.17.sock']);
});

it.each([
  ['supports', undefined, true],
  ['does not support', 'read_body_idle', false],
])('sends the idle limit options only if they are supported: Caddy %s them', async (_, unknown, isSent) => {
  const { caddy, loaded, listen } = await setUp(unknown);
  await Promise.all([caddy.load('late', forever), listen()]);
  expect(loaded[0]?.includes('"read_idle_timeout":-1,"write_idle_timeout":-1')).toBe(isSent);
});

it('detour loads temporary configurations and restores the live one before any other load', async () => {
  const { caddy, loaded } = await setUp();
  expect(await caddy.detour(() => expect.unreachable('nothing is live'))).toBe(false);
  await caddy.load('good', forever);
  let next: Promise<void> | undefined;
  const done = await caddy.detour(async (live, loadTemporary) => {
    expect(live).toEqual({});
    next = caddy.load('good', forever);
    await loadTemporary({ apps: { tls: 'one' } });
    await loadTemporary({ apps: { tls: 'two' } });
  });
  await next;
  expect(done).toBe(true);
  expect(loaded).toEqual(['{}', '{"apps":{"tls":"one"}}', '{"apps":{"tls":"two"}}', '{}', '{}']);
});

it('detour restores the live configuration after a failure, but only if it was replaced', async () => {
  const { caddy, loaded } = await setUp();
  await caddy.load('good', forever);
  const fails = async () => {
    throw new Error('no way');
  };
  await expect(caddy.detour(fails)).rejects.toThrow('no way');
  expect(loaded).toEqual(['{}']);
  const failsLater = caddy.detour(async (_, loadTemporary) => {
    await loadTemporary({ apps: { tls: 'one' } });
    await fails();
  });
  await expect(failsLater).rejects.toThrow('no way');
  expect(loaded).toEqual(['{}', '{"apps":{"tls":"one"}}', '{}']);
});
