import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { asidesIn } from '../../../src/proxy/cutover/asides.ts';
import { serveQuestions } from '../../../src/proxy/cutover/questions.ts';
import { holdId } from '../../../src/render/haproxy/hold.ts';
import { AT_ONCE } from '../../support/at-once.ts';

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
  const asides = asidesIn(run, AT_ONCE);
  const questions = await serveQuestions(asides, { host, port });
  closing.push(questions.close);
  const told: string[] = [];
  return {
    ...asides,
    ...questions,
    told,
    /** Asks whether requests for the app may go on. */
    asked: (name: string, query = '') =>
      fetch(`http://${host}:${questions.port}/${holdId(name)}${query}`, { method: 'HEAD' }).then(
        ({ status }) => {
          told.push(name);
          return status;
        },
      ),
  };
}

it('requests may go on once their app is no longer led aside, or has its way to another node', async () => {
  const { set, asked, told } = await peer();
  const early = asked('free');
  await set([waiting('a'), waiting('b')]);
  expect(await early).toBe(204);
  const [a, b] = [asked('a'), asked('b', '?what=else')];
  expect(await asked('free')).toBe(204);
  await set([waiting('b')]);
  expect(await a).toBe(204);
  expect(told).toEqual(['free', 'free', 'a']);
  await set([{ ...waiting('b'), waits: false }]);
  expect(await b).toBe(204);
});

it('a peer that has just started lets none go on before it knows, and one that ends says nothing', async () => {
  const first = await peer();
  await first.set([waiting('a')]);
  const lost = first.asked('a');
  const ended = expect(lost).rejects.toThrow();
  await first.close();
  await ended;
  const next = await peer(first.port);
  const again = next.asked('a');
  await next.set([waiting('a')]);
  expect(await next.asked('free')).toBe(204);
  expect(next.told).toEqual(['free']);
  await next.set([]);
  expect(await again).toBe(204);
});

it('says where its port is taken', async () => {
  const { port } = await peer();
  await expect(peer(port)).rejects.toMatchObject({
    code: 'unavailable',
    message: `Cannot listen on ${host}:${port}, which the peer needs to hold requests.`,
  });
});
