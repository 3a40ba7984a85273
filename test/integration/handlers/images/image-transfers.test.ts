import { randomBytes } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { cleanup, disconnectAfter, type ImageNode, operator, transfersOf, useNodes } from './image-nodes.ts';

const nodes = useNodes({ one: 'graph', two: 'graph', three: 'containerd' });

const MB = 1_000_000;
const randomText = (bytes: number) => randomBytes(bytes / 2).toString('hex');

/**
 * Builds an image with these layers and tags it as a node tags the images of a release. Returns
 * that name.
 */
async function buildReleaseImage(node: ImageNode, project: string, layers: readonly string[], from?: string) {
  const id = await node.build(`covey-test/${project}`, layers, from);
  const name = `covey-kept/${project}:${id.replace('sha256:', '')}`;
  await node.docker('tag', id, name);
  return name;
}

/**
 * Returns the image's creation time, layers and configuration, which a transfer must preserve
 * exactly.
 */
const inspect = async (node: ImageNode, name: string) => {
  const format = '{{.Created}} {{json .RootFS.Layers}} {{json .Config}}';
  return node.docker('image', 'inspect', '--format', format, name);
};

describe('fetching images from a peer', () => {
  it('transfers the full image first, and later only the new layers', async () => {
    const { one, two } = nodes;
    const first = await buildReleaseImage(one, 'shop', [randomText(4 * MB), randomText(2 * MB)]);
    const progress: string[] = [];
    const full = await two.fetchImages('one', [first], { progress });
    expect(full.bytes / MB).toBeCloseTo(6, 1);
    expect(progress.at(-1)).toMatch(/^99 Images: 5\.[78] MiB sent, [\d.]+ \w+\/s$/);
    expect(await inspect(two, first)).toBe(await inspect(one, first));
    expect(await two.fetchImages('one', [first])).toEqual({ bytes: 0 });

    // Two images share a new layer on top of layers that the target already has.
    const middle = await buildReleaseImage(one, 'middle', [randomText(MB)], first);
    const web = await buildReleaseImage(one, 'web', [randomText(MB)], middle);
    const worker = await buildReleaseImage(one, 'worker', [randomText(MB)], middle);
    const incremental = await two.fetchImages('one', [web, worker]);
    expect(incremental.bytes / MB).toBeCloseTo(3, 1);
    for (const name of [web, worker]) expect(await inspect(two, name)).toBe(await inspect(one, name));

    expect(await two.docker('image', 'ls', '--quiet', 'covey-incoming/layers')).toBe('');
  });

  it('transfers an image once if it is requested twice concurrently', async () => {
    const { one, two } = nodes;
    const name = await buildReleaseImage(one, 'twice', [randomText(2 * MB)]);
    const fetched = await Promise.all([two.fetchImages('one', [name]), two.fetchImages('one', [name, name])]);
    expect(fetched.map(({ bytes }) => Math.round(bytes / MB)).sort()).toEqual([0, 2]);
  });

  it('finds the image by its ID if the source no longer has the tag', async () => {
    const { one, two } = nodes;
    const name = await buildReleaseImage(one, 'nameless', [randomText(MB)]);
    await one.docker('image', 'rm', name);
    expect((await two.fetchImages('one', [name])).bytes / MB).toBeCloseTo(1, 1);
  });
});

describe('fetching images between the graph driver and containerd stores', () => {
  it('transfers only the new layers in both directions', async () => {
    const { one, two, three } = nodes;
    const first = await buildReleaseImage(one, 'plain', [randomText(2 * MB), randomText(MB)]);
    const fetched = await three.fetchImages('one', [first]);
    expect(fetched.bytes / MB).toBeCloseTo(3, 1);
    expect(await inspect(three, first)).toBe(await inspect(one, first));
    expect(await three.fetchImages('one', [first])).toEqual({ bytes: 0 });

    // The containerd store compresses the layers that it builds, to half their size for hex text.
    const second = await buildReleaseImage(three, 'packed', [randomText(2 * MB)], first);
    const back = await one.fetchImages('three', [second]);
    expect(back.bytes / MB).toBeCloseTo(1.15, 0);
    expect(await inspect(one, second)).toBe(await inspect(three, second));
    const third = await buildReleaseImage(one, 'third', [randomText(MB)], second);
    expect((await three.fetchImages('one', [third, second])).bytes / MB).toBeCloseTo(1, 1);
    expect((await two.fetchImages('three', [third, second])).bytes / MB).toBeCloseTo(5.2, 0);
    expect(await inspect(two, third)).toBe(await inspect(one, third));
    expect(await three.docker('image', 'ls', '--quiet', 'covey-incoming/layers')).toBe('');
  });
});

describe('an interrupted image transfer', () => {
  it('resumes within the layer in which it was interrupted', async () => {
    const { one, two } = nodes;
    const name = await buildReleaseImage(one, 'cut', [randomText(30 * MB)]);
    // The complete image is 15 MB when compressed.
    await disconnectAfter('one', 10 * MB);
    await expect(two.fetchImages('one', [name])).rejects.toMatchObject({ code: 'unavailable' });
    expect(await two.engine.imageId(name)).toBeUndefined();
    await cleanup.run();
    const resumed = await two.fetchImages('one', [name]);
    expect(resumed.bytes / MB).toBeGreaterThan(5);
    expect(resumed.bytes / MB).toBeLessThan(25);
    expect(await inspect(two, name)).toBe(await inspect(one, name));
  });
});

describe('an image transfer fails', () => {
  it('for a missing image, a name outside covey-kept, an unknown node or an operator', async () => {
    const { two } = nodes;
    const missing = `covey-kept/shop:${'0'.repeat(64)}`;
    await expect(two.fetchImages('one', [missing])).rejects.toMatchObject({
      code: 'not-found',
      message: `one: Image ${missing} does not exist on the sending node.`,
    });
    await expect(two.fetchImages('one', ['covey-test/shop:latest'])).rejects.toMatchObject({
      code: 'invalid',
    });
    await expect(two.fetchImages('nobody', [missing])).rejects.toMatchObject({ code: 'not-found' });
    const { signal } = new AbortController();
    const asOperator = transfersOf(two, operator).take('one', [missing], { signal, report: () => undefined });
    await expect(asOperator).rejects.toMatchObject({
      code: 'denied',
      message: 'one: someone (operator) is not allowed to fetch images.',
    });
  });

  it('if its signal is aborted', async () => {
    const { one, two } = nodes;
    const name = await buildReleaseImage(one, 'given-up', [randomText(MB)]);
    const signal = AbortSignal.abort(new CoveyError('cancelled', 'The lock was lost'));
    await expect(two.fetchImages('one', [name], { signal })).rejects.toThrow('The lock was lost');
  });
});
