import { expect, it } from 'vitest';
import type { Operation } from '../../../../../src/engine/operations/operation.ts';
import { isNewest } from '../../../../../src/handlers/apps/deploy/newest.ts';
import type { Deps } from '../../../../../src/handlers/deps.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { fakePeers } from '../../../../support/peers.ts';

const { signal } = new AbortController();
const record = { repo_url: 'https://git.example.com/shop', branch: 'master', master: 'n1', deploy_id: 'd1' };
const image = { image: 'postgres:17', newest: 'sha256:a', running: 'sha256:a', outdated: false, error: '' };

/** What an update of `shop` finds before it begins, and says. */
async function found(outdated: () => Promise<object[]>, requestId = 'r1') {
  const said: unknown[] = [];
  const deps = {
    kv: { get: async () => ({ value: JSON.stringify(record), modifyIndex: 7 }) },
    peer: fakePeers({
      Outdated: async () => ({ images: await outdated() }),
    }),
  } as unknown as Deps;
  const operation = {
    app: 'shop',
    requestId,
    signal,
    emit: ({ warning }: { warning: string }) => void said.push(warning),
    repeated: (...release: unknown[]) => void said.push(release),
  } as unknown as Operation;
  return { isDone: await isNewest(deps, operation), said };
}

it('does nothing where all images are the newest, and says so', async () => {
  expect(await found(async () => [image, { ...image, image: `x@${image.newest}` }])).toEqual({
    isDone: true,
    said: ['Nothing is deployed: the images of shop are up to date.', ['d1', 7]],
  });
});

it.each<[string, object[]]>([
  [
    'one is newer, though a registry is away',
    [
      { ...image, outdated: true },
      { ...image, newest: '' },
    ],
  ],
  ['it is not known what runs', [{ ...image, running: '' }]],
  ['it is not known what an image is built upon', [{ ...image, image: '' }]],
  ['nothing is known at all', []],
])('goes on where %s', async (_, images) => {
  expect(await found(async () => images)).toEqual({ isDone: false, said: [] });
});

it('goes on where the master does not tell, and where the same request was done before', async () => {
  const away = () => Promise.reject(new CoveyError('failed', 'no such call'));
  expect(await found(away)).toEqual({
    isDone: false,
    said: ['Cannot check for newer images before pulling them: no such call.'],
  });
  expect(await found(async () => [image], 'd1')).toEqual({ isDone: false, said: [] });
});

it('is refused where no registry has anything newer, but not all have answered', async () => {
  const away = { ...image, image: 'away.lab/x:1', newest: '', error: 'no route' };
  await expect(found(async () => [image, away])).rejects.toMatchObject({
    code: 'unavailable',
    message: 'Cannot check whether shop has newer images. away.lab/x:1: no route.',
  });
});
