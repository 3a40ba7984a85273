import { createHash } from 'node:crypto';
import { duplexPair, Readable } from 'node:stream';
import { afterEach, describe, expect, it } from 'vitest';
import { PLAIN_LAYER } from '../../../../src/docker/images/stored-images.ts';
import { createImageTaker, type TakerDeps } from '../../../../src/peer/images/take.ts';
import { createLink, type Link } from '../../../../src/volumes/transfer/link.ts';

const digest = `sha256:${'a'.repeat(64)}`;
const config = JSON.stringify({ os: 'linux', rootfs: { type: 'layers', diff_ids: [digest] } });
const id = createHash('sha256').update(config).digest('hex');
const name = `covey-kept/shop:${id}`;
const offer = {
  kind: 'offer' as const,
  images: [{ name, config, layers: [{ diffId: digest, digest, type: PLAIN_LAYER }] }],
};
const times = { idle: 2_000, linger: 100 };

const closing: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const close of closing.splice(0)) await close();
});

/**
 * Takes an image from a node that does this, into a Docker without images that takes whatever
 * comes.
 */
async function take(
  gives: (link: Link) => Promise<unknown>,
  docker: Partial<TakerDeps['engine']> = {},
  free = 1e9,
) {
  const [here, there] = duplexPair();
  const taker = createImageTaker({
    engine: {
      image: async () => undefined,
      images: async () => [],
      imageNames: async () => [],
      untagImage: async () => true,
      storage: async () => ({ root: '/nowhere', driver: 'overlay2', isContainerd: false }),
      loadImages: async (archive: Readable) => {
        for await (const _ of archive);
      },
      ...docker,
    },
    free: async () => free,
    open: async () => here,
    times,
  });
  const link = createLink(there, { other: 'taker', times });
  closing.push(taker.close, () => link.close());
  const giving = gives(link).catch(() => undefined); // the taker's error is looked at
  const { signal } = new AbortController();
  try {
    return await taker.take('giver', [name], { signal, report: () => undefined });
  } finally {
    await giving;
  }
}

/** Gives one layer, of which it says that it has `said` bytes. */
const give =
  (said: number[], bytes: number) =>
  async (link: Link): Promise<void> => {
    await link.receive('images');
    link.send(offer);
    await link.receive('lack');
    link.send({ kind: 'sizes', bytes: said });
    await link.receive('send');
    await link.sendAll(Readable.from([Buffer.alloc(bytes)]), () => undefined);
    link.send({ kind: 'end', bytes });
    await link.receive('settled');
  };

describe('images are not taken', () => {
  it.each([
    [
      'fewer bytes than were said',
      give([2_000], 1_000),
      'The image transfer is incomplete: received 1000 of 2000 bytes.',
    ],
    [
      'more bytes than were said',
      give([1_000], 5_000_000),
      'The sending node sent more image data than was requested.',
    ],
    ['no size', give([], 1_000), 'The sending node did not report the size of every layer.'],
  ])('of %s', async (_, gives, message) => {
    await expect(take(gives)).rejects.toThrow(message);
  });

  it.each([
    [
      'other names',
      { ...offer.images[0], name: 'covey-kept/other:1' },
      'images that do not match the request',
    ],
    ['other layers', { ...offer.images[0], layers: [] }, 'images that do not match the request'],
    [
      'no configuration',
      { ...offer.images[0], config: '{' },
      'an image whose configuration is not valid JSON',
    ],
  ])('that are offered with %s', async (_, image, message) => {
    const gives = async (link: Link) => {
      await link.receive('images');
      link.send({ kind: 'offer', images: [image as (typeof offer.images)[number]] });
      await link.receive('lack');
    };
    await expect(take(gives)).rejects.toMatchObject({
      code: 'invalid',
      message: expect.stringContaining(message),
    });
  });

  it('without room for them', async () => {
    await expect(take(give([3e9], 0), {}, 5e9)).rejects.toMatchObject({
      code: 'refused',
      message: "Not enough space for the images: they need 6000 MB, and Docker's disk has 5000 MB free.",
    });
  });

  it('where Docker does not take them, or makes others of them', async () => {
    const ended = take(give([5_000_000], 5_000_000), { loadImages: async () => undefined });
    await expect(ended).rejects.toThrow('Docker stopped loading an image before it had received all layers.');
    const other = take(give([2_000], 2_000));
    await expect(other).rejects.toThrow(`Image ${name}, as loaded by Docker, does not match`);
  });
});
