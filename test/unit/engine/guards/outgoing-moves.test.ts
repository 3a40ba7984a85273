import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { stopStep } from '../../../../src/engine/actions/containers.ts';
import { openOutgoingMoves } from '../../../../src/engine/guards/outgoing-moves.ts';
import type { StepFakes } from '../../../support/steps.ts';

let directory: string;
let shop: string;
let blog: string;
let errors: string[];
const open = () => openOutgoingMoves(directory, { error: (message: string) => void errors.push(message) });

beforeEach(async () => {
  errors = [];
  directory = await mkdtemp(join(tmpdir(), 'covey-moves-'));
  shop = join(directory, 'shop-1');
  blog = join(directory, 'blog-1');
  await Promise.all([mkdir(shop), mkdir(blog)]);
});
afterEach(() => rm(directory, { recursive: true, force: true }));

it('reports a move as interrupted only after a restart', async () => {
  const moves = await open();
  await Promise.all([moves.begin(shop, 'n2'), moves.begin(blog, 'n3')]);
  expect(moves.interrupted(shop)).toBeUndefined();
  const restarted = await open();
  expect([shop, blog].map(restarted.interrupted)).toEqual(['n2', 'n3']);
});

it('forgets a move once the release starts here again', async () => {
  await (await open()).begin(shop, 'n2');
  const restarted = await open();
  await restarted.end(shop);
  expect(restarted.interrupted(shop)).toBeUndefined();
  expect((await open()).interrupted(shop)).toBeUndefined();
});

it('forgets the moves of removed releases when the next move begins', async () => {
  const moves = await open();
  await moves.begin(shop, 'n2');
  await rm(shop, { recursive: true });
  await moves.begin(blog, 'n2');
  expect([shop, blog].map((await open()).interrupted)).toEqual([undefined, 'n2']);
});

it('fails to begin a move that it cannot store, but still lets the release start', async () => {
  const moves = await open();
  await mkdir(join(directory, 'outgoing-moves.json'));
  await expect(moves.begin(shop, 'n2')).rejects.toMatchObject({ code: 'failed' });
  await moves.end(shop);
  expect(errors).toEqual([expect.stringContaining('outgoing-moves.json')]);
});

it('stores a move before its step stops the app, and forgets it in the undo', async () => {
  const storedAtStop: (string | undefined)[] = [];
  const engine = {
    containers: async () => {
      storedAtStop.push((await open()).interrupted(shop));
      return [];
    },
  };
  const deps = { engine, outgoingMoves: await open() } as unknown as StepFakes;
  const { signal } = new AbortController();
  const options = { signal, report: () => undefined, mandate: { app: 'shop', fence: 1, operation: 'o' } };
  const release = { folder: shop, project: 'shop', images: {} };
  const action = { kind: 'stop', ...release, running: false, movesTo: 'n2' } as const;
  await stopStep.run(deps, action, options);
  expect(storedAtStop[0]).toBe('n2');
  await stopStep.undo?.(deps, action, undefined, options);
  expect((await open()).interrupted(shop)).toBeUndefined();
});
