import { createHash } from 'node:crypto';
import { duplexPair, Readable } from 'node:stream';
import { afterEach, describe, expect, it } from 'vitest';
import { UNCOMPRESSED_LAYER_TYPE } from '../../../../src/docker/images/stored-images.ts';
import { createImageFetcher, type ImageFetcherDeps } from '../../../../src/handlers/images/fetch.ts';
import { createTransferLink, type TransferLink } from '../../../../src/volumes/transfer/link.ts';

const digest = `sha256:${'a'.repeat(64)}`;
const config = JSON.stringify({ os: 'linux', rootfs: { type: 'layers', diff_ids: [digest] } });
const id = createHash('sha256').update(config).digest('hex');
const name = `covey-kept/shop:${id}`;
const offer = {
  kind: 'offer' as const,
  images: [{ name, config, layers: [{ diffId: digest, digest, type: UNCOMPRESSED_LAYER_TYPE }] }],
};
const times = { idle: 2_000, linger: 100 };

const closing: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const close of closing.splice(0)) await close();
});

/**
 * Fetches an image from a node that runs `sender`, into an empty fake Docker that accepts any
 * archive.
 */
async function fetchImage(
  sender: (link: TransferLink) => Promise<unknown>,
  docker: Partial<ImageFetcherDeps['engine']> = {},
  free = 1e9,
) {
  const [receiverSocket, senderSocket] = duplexPair();
  const fetcher = createImageFetcher({
    engine: {
      image: async () => undefined,
      images: async () => [],
      listImages: async () => [],
      imageNames: async () => [],
      untagImage: async () => true,
      storage: async () => ({ root: '/nowhere', driver: 'overlay2', isContainerd: false }),
      loadImages: async (archive: Readable) => {
        for await (const _ of archive);
      },
      ...docker,
    },
    free: async () => free,
    sync: async () => undefined,
    open: async () => receiverSocket,
    times,
  });
  const link = createTransferLink(senderSocket, { other: 'taker', times });
  closing.push(fetcher.close, () => link.close());
  const sending = sender(link).catch(() => undefined); // The tests assert on the receiver's error.
  const { signal } = new AbortController();
  try {
    return await fetcher.take('source', [name], { signal, report: () => undefined });
  } finally {
    await sending;
  }
}

/** Returns a sender that announces `sizes` and then sends one layer of `bytes` bytes. */
const senderOf =
  (sizes: number[], bytes: number) =>
  async (link: TransferLink): Promise<void> => {
    await link.receive('images');
    link.send(offer);
    await link.receive('lack');
    link.send({ kind: 'sizes', bytes: sizes });
    await link.receive('send');
    await link.sendAll(Readable.from([Buffer.alloc(bytes)]), () => undefined);
    link.send({ kind: 'end', bytes });
    await link.receive('settled');
  };

describe('fetching an image fails', () => {
  it.each([
    [
      'fewer bytes than it announced',
      senderOf([2_000], 1_000),
      'The image transfer is incomplete: received 1000 of 2000 bytes.',
    ],
    [
      'more bytes than it announced',
      senderOf([1_000], 5_000_000),
      'The sending node sent more image data than was requested.',
    ],
    ['no layer size', senderOf([], 1_000), 'The sending node did not report the size of every layer.'],
  ])('if the sender sends %s', async (_, sender, message) => {
    await expect(fetchImage(sender)).rejects.toThrow(message);
  });

  it.each([
    [
      'a different name',
      { ...offer.images[0], name: 'covey-kept/other:1' },
      'images that do not match the request',
    ],
    ['different layers', { ...offer.images[0], layers: [] }, 'images that do not match the request'],
    [
      'an invalid configuration',
      { ...offer.images[0], config: '{' },
      'an image whose configuration is not valid JSON',
    ],
  ])('if the offer has %s', async (_, image, message) => {
    const sender = async (link: TransferLink) => {
      await link.receive('images');
      link.send({ kind: 'offer', images: [image as (typeof offer.images)[number]] });
      await link.receive('lack');
    };
    await expect(fetchImage(sender)).rejects.toMatchObject({
      code: 'invalid',
      message: expect.stringContaining(message),
    });
  });

  it("if Docker's disk does not have enough free space", async () => {
    await expect(fetchImage(senderOf([3e9], 0), {}, 5e9)).rejects.toMatchObject({
      code: 'refused',
      message: "Not enough space for the images: they need 5.6 GiB, and Docker's disk has 4.7 GiB free.",
    });
  });

  it('if Docker stops loading early or the loaded image does not match', async () => {
    const stoppedEarly = fetchImage(senderOf([5_000_000], 5_000_000), { loadImages: async () => undefined });
    await expect(stoppedEarly).rejects.toThrow(
      'Docker stopped loading an image before it had received all layers.',
    );
    const mismatched = fetchImage(senderOf([2_000], 2_000));
    await expect(mismatched).rejects.toThrow(`Image ${name}, as loaded by Docker, does not match`);
  });
});
