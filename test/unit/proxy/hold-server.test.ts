import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { createDiversions } from '../../../src/proxy/cutover/diversions.ts';
import { serveHoldSubrequests } from '../../../src/proxy/cutover/hold-server.ts';
import { holdId } from '../../../src/render/haproxy/hold.ts';
import { IDLE_APP_LIMITS } from '../../support/held-request-limits.ts';

const host = '127.0.0.1';
const waiting = (name: string) => ({ name, waits: true, passes: false });
let run: string;
const closing: (() => Promise<void>)[] = [];
beforeEach(async () => {
  run = await mkdtemp(join(tmpdir(), 'covey-questions-'));
});
afterEach(async () => {
  for (const close of closing.splice(0)) await close();
  await rm(run, { recursive: true, force: true });
});

async function peer(port = 0) {
  const diversions = createDiversions(run, IDLE_APP_LIMITS);
  const server = await serveHoldSubrequests(diversions, { host, port });
  closing.push(server.close);
  const released: string[] = [];
  return {
    ...diversions,
    ...server,
    released,
    /** Sends a subrequest for the app, and resolves with its status. */
    subrequest: (name: string, query = '') =>
      fetch(`http://${host}:${server.port}/${holdId(name)}${query}`, { method: 'HEAD' }).then(
        ({ status }) => {
          released.push(name);
          return status;
        },
      ),
  };
}

it('responds to a subrequest once its app is no longer diverted or is being forwarded', async () => {
  const { set, subrequest, released } = await peer();
  const early = subrequest('free');
  await set([waiting('a'), waiting('b')]);
  expect(await early).toBe(204);
  const [a, b] = [subrequest('a'), subrequest('b', '?what=else')];
  expect(await subrequest('free')).toBe(204);
  await set([waiting('b')]);
  expect(await a).toBe(204);
  expect(released).toEqual(['free', 'free', 'a']);
  await set([{ ...waiting('b'), waits: false }]);
  expect(await b).toBe(204);
});

it('drops pending subrequests on close, and releases none after a restart until the holds are set', async () => {
  const first = await peer();
  await first.set([waiting('a')]);
  const lost = first.subrequest('a');
  const rejection = expect(lost).rejects.toThrow();
  await first.close();
  await rejection;
  const next = await peer(first.port);
  const again = next.subrequest('a');
  await next.set([waiting('a')]);
  expect(await next.subrequest('free')).toBe(204);
  expect(next.released).toEqual(['free']);
  await next.set([]);
  expect(await again).toBe(204);
});

it('names the address in the error if the port is in use', async () => {
  const { port } = await peer();
  await expect(peer(port)).rejects.toMatchObject({
    code: 'unavailable',
    message: `Cannot listen on ${host}:${port}, which the peer needs to hold requests.`,
  });
});
