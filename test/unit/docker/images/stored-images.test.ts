import { createHash } from 'node:crypto';
import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import {
  canReadImageStore,
  readContainerdImage,
  readStoredImage,
} from '../../../../src/docker/images/stored-images.ts';

let blobs: string;
beforeEach(async () => {
  blobs = await mkdtemp(path.join(tmpdir(), 'covey-blobs-'));
  await mkdir(path.join(blobs, 'sha256'));
});
afterEach(() => rm(blobs, { recursive: true }));

const digestOf = (text: string) => `sha256:${createHash('sha256').update(text).digest('hex')}`;

/** Adds a blob to the store, and returns its descriptor. */
async function put(content: string | object, mediaType = 'application/vnd.oci.image.config.v1+json') {
  const text = typeof content === 'string' ? content : JSON.stringify(content);
  await writeFile(path.join(blobs, digestOf(text).replace(':', '/')), text);
  return { mediaType, digest: digestOf(text), size: text.length };
}

/**
 * Adds an image for one platform, with the text as its layer. A build attestation has the format of
 * an image for `unknown`.
 */
async function image(architecture: string, text: string) {
  const layer = await put(text, 'application/vnd.oci.image.layer.v1.tar');
  const config = await put({ architecture, rootfs: { type: 'layers', diff_ids: [digestOf(text)] } });
  return put({ schemaVersion: 2, config, layers: [layer] }, 'application/vnd.oci.image.manifest.v1+json');
}

/** Returns the architecture of the selected variant if Docker runs amd64 with this layer. */
async function read(manifests: readonly { digest: string }[], text: string) {
  const index = await put({ schemaVersion: 2, manifests });
  const target = { id: index.digest, layers: [digestOf(text)], architecture: 'amd64' };
  const found = await readContainerdImage(blobs, target);
  return found && JSON.parse(found.config.toString('utf8')).architecture;
}

it('selects the platform that Docker runs, at any position in the index', async () => {
  const all = [await image('unknown', 'attested'), await image('arm64', 'b'), await image('amd64', 'a')];
  expect(await read(all, 'a')).toBe('amd64');
  expect(await read(all.toReversed(), 'a')).toBe('amd64');
});

it('distinguishes platforms that have the same layers', async () => {
  expect(await read([await image('arm64', 'a'), await image('amd64', 'a')], 'a')).toBe('amd64');
});

it('does not select an attestation if a layer of the image is missing', async () => {
  const [attested, runnable] = [await image('unknown', 'attested'), await image('amd64', 'a')];
  await rm(path.join(blobs, digestOf('a').replace(':', '/')));
  expect(await read([attested, runnable], 'a')).toBeUndefined();
});

it('treats an inaccessible store as missing', async () => {
  await mkdir(path.join(blobs, 'image'));
  await symlink('overlay2', path.join(blobs, 'image/overlay2')); // A link loop is inaccessible even for root.
  const storage = { root: blobs, driver: 'overlay2', isContainerd: false };
  expect(await canReadImageStore(storage)).toBe(false);
  const target = { id: digestOf('a'), layers: [digestOf('a')], architecture: 'amd64' };
  await expect(readStoredImage(storage, target)).rejects.toMatchObject({ code: 'not-found' });
});
