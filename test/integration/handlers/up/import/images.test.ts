import { createHash, randomUUID } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { pack } from 'tar-stream';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { sendImages } from '../../../../../src/cli/import/copy/send-images.ts';
import { loadForeignArchive } from '../../../../../src/docker/images/foreign-archive.ts';
import { importedImageName } from '../../../../../src/docker/images/image-name.ts';
import { NODE_ARCHITECTURE } from '../../../../../src/lib/architecture.ts';
import type { Problem } from '../../../../../src/lib/problem.ts';
import { dockerTools, TINY_IMAGE } from '../../../../support/docker-tools.ts';
import { type ImportPeer, localHost, startImportPeer } from './support.ts';

const { signal } = new AbortController();
let peer: ImportPeer;
let id: string;
const loadedName = () => `covey-test/${peer.app}:loaded`;

beforeAll(async () => {
  await dockerTools();
  peer = await startImportPeer();
  id = (await peer.engine.imageId(TINY_IMAGE)) ?? '';
});
afterAll(async () => {
  for (const owner of ['', 'agency']) await peer.engine.untagImage(importedImageName(peer.app, owner, id));
  await peer.engine.untagImage(loadedName());
  await peer.stop();
});

async function send(host = localHost()) {
  const result = { bytes: 0, warnings: [] as Problem[] };
  const images = await sendImages(
    { host, session: peer.session, app: peer.app, images: { web: id, worker: id } },
    {
      signal,
      onProgress: ({ bytes }) => {
        result.bytes = bytes;
      },
      onWarning: (warning) => result.warnings.push(warning),
    },
  );
  return { ...result, images };
}

function tar(files: Record<string, Buffer | string>): Promise<Buffer> {
  const archive = pack();
  for (const [name, content] of Object.entries(files)) archive.entry({ name }, content);
  archive.finalize();
  return buffer(archive);
}

async function imageArchive(diffIds: readonly string[], files: Record<string, Buffer>): Promise<Buffer> {
  const config = {
    architecture: NODE_ARCHITECTURE,
    os: 'linux',
    rootfs: { type: 'layers', diff_ids: diffIds },
  };
  const manifest = [{ Config: 'config', RepoTags: [`covey-test/${peer.app}:other`], Layers: ['layer'] }];
  return await tar({ ...files, config: JSON.stringify(config), 'manifest.json': JSON.stringify(manifest) });
}

function load(archive: Buffer): Promise<void> {
  async function* chunks() {
    yield archive;
  }
  return loadForeignArchive(chunks(), {
    name: loadedName(),
    load: (stream, stop) => peer.engine.loadImages(stream, { signal: stop }),
    assertSize: () => undefined,
    signal,
  });
}

it("skips an operator's image that the node has", async () => {
  expect(await send()).toEqual({ images: { web: id, worker: id }, bytes: 0, warnings: [] });
  expect(await peer.engine.imageId(importedImageName(peer.app, '', id))).toBe(id);
});

it('sends no images to another architecture, and warns', async () => {
  const { images, warnings } = await send(localHost({ architecture: 's390x' }));
  expect(images).toEqual({});
  expect(warnings).toMatchObject([{ reason: 'architecture-differs' }]);
});

it('makes a tenant send an image that the node has, once and within the quota', async () => {
  peer.setTenant({ images: 100_000 });
  await expect(send()).rejects.toMatchObject({ code: 'refused', message: expect.stringContaining('quota') });
  peer.setTenant({});
  expect((await send()).bytes).toBeGreaterThan(1_000_000);
  expect(await peer.engine.imageId(importedImageName(peer.app, 'agency', id))).toBe(id);
  expect((await send()).bytes).toBe(0);
});

it("rejects an archive that only names another image's layers, or that is cut off", async () => {
  const { layers = [] } = (await peer.engine.image(TINY_IMAGE)) ?? {};
  const archive = await imageArchive(layers, { layer: await tar({ file: 'something else' }) });
  await expect(load(archive)).rejects.toThrow(/layer sha256:\w+ is missing or damaged/);
  await expect(load(archive.subarray(0, 1000))).rejects.toMatchObject({ code: 'invalid' });
  expect(await peer.engine.imageId(loadedName())).toBeUndefined();
});

it('loads a compressed layer, and ignores the tags in the archive', async () => {
  const layer = await tar({ file: randomUUID() });
  const diffId = `sha256:${createHash('sha256').update(layer).digest('hex')}`;
  await load(await imageArchive([diffId], { layer: gzipSync(layer) }));
  expect(await peer.engine.image(loadedName())).toMatchObject({ layers: [diffId] });
  expect(await peer.engine.imageNames(`covey-test/${peer.app}`)).toEqual([loadedName()]);
});
