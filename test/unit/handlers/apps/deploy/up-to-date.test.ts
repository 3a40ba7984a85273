import { expect, it } from 'vitest';
import type { AppOperation } from '../../../../../src/engine/operations/operation.ts';
import { finishIfUpToDate } from '../../../../../src/handlers/apps/deploy/handler.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { fakeContext } from '../../../../support/context.ts';
import { fakePeers } from '../../../../support/peers.ts';

const { signal } = new AbortController();
const record = { repo_url: 'https://git.example.com/shop', branch: 'master', master: 'n1', deploy_id: 'd1' };
const image = { image: 'postgres:17', newest: 'sha256:a', running: 'sha256:a', outdated: false, error: '' };

/**
 * Runs the check before an update of `shop`. Returns its result and everything that it reported.
 */
async function checkImages(outdated: () => Promise<object[]>, requestId = 'r1') {
  const reported: unknown[] = [];
  const deps = fakeContext({
    kv: { get: async () => ({ value: JSON.stringify(record), modifyIndex: 7 }) },
    peer: fakePeers({
      Outdated: async () => ({ images: await outdated() }),
    }),
  });
  const operation = {
    app: 'shop',
    requestId,
    signal,
    emit: ({ warning }: { warning: string }) => void reported.push(warning),
    repeated: (...release: unknown[]) => void reported.push(release),
  } as unknown as AppOperation;
  return { isDone: await finishIfUpToDate(deps, operation), reported };
}

it('reports that nothing is deployed if all images are up to date', async () => {
  expect(await checkImages(async () => [image, { ...image, image: `x@${image.newest}` }])).toEqual({
    isDone: true,
    reported: ['Nothing is deployed: the images of shop are up to date.', ['d1', 7]],
  });
});

it.each<[string, object[]]>([
  [
    'one image is outdated and another registry is unreachable',
    [
      { ...image, outdated: true },
      { ...image, newest: '' },
    ],
  ],
  ['the running image is unknown', [{ ...image, running: '' }]],
  ['a base image is unknown', [{ ...image, image: '' }]],
  ['the master reports no images', []],
])('continues with the update if %s', async (_, images) => {
  expect(await checkImages(async () => images)).toEqual({ isDone: false, reported: [] });
});

it("continues with the update if the master's query fails or the request is repeated", async () => {
  const unreachable = () => Promise.reject(new CoveyError('failed', 'no such call'));
  expect(await checkImages(unreachable)).toEqual({
    isDone: false,
    reported: ['Cannot check for newer images before pulling them: no such call.'],
  });
  expect(await checkImages(async () => [image], 'd1')).toEqual({ isDone: false, reported: [] });
});

it('fails if no registry has a newer image and one is unreachable', async () => {
  const unreachable = { ...image, image: 'away.lab/x:1', newest: '', error: 'no route' };
  await expect(checkImages(async () => [image, unreachable])).rejects.toMatchObject({
    code: 'unavailable',
    message: 'Cannot check whether shop has newer images. away.lab/x:1: no route.',
  });
});
