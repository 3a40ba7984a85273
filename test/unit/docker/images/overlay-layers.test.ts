import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { chainIds, readOverlayImage, readStoredImage } from '../../../../src/docker/images/stored-images.ts';

const diffId = `sha256:${'a'.repeat(64)}`;
let root: string;
let files: string;

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'covey-layers-'));
  files = join(root, 'overlay2/cache/diff');
  await mkdir(files, { recursive: true });
});
afterEach(() => rm(root, { recursive: true }));

/** Writes an image with one layer that consists of these parts, and opens the layer's archive. */
async function write(parts: readonly object[]) {
  const layer = join(root, 'image/overlay2/layerdb/sha256', 'a'.repeat(64));
  const images = join(root, 'image/overlay2/imagedb/content/sha256');
  for (const dir of [layer, images]) await mkdir(dir, { recursive: true });
  await writeFile(join(images, 'one'), JSON.stringify({ rootfs: { diff_ids: [diffId] } }));
  await writeFile(join(layer, 'cache-id'), 'cache');
  const lines = parts.map((part, position) => `${JSON.stringify({ ...part, position })}\n`);
  await writeFile(join(layer, 'tar-split.json.gz'), gzipSync(lines.join('')));
  const { layers } = await readOverlayImage(root, 'sha256:one');
  return (await layers[0]?.open()) as NonNullable<Awaited<ReturnType<(typeof layers)[number]['open']>>>;
}

const bytes = (text: string) => ({ type: 2, payload: Buffer.from(text).toString('base64') });

async function read(archive: Awaited<ReturnType<typeof write>>, from = 0): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of archive.read(from, new AbortController().signal)) chunks.push(chunk);
  return Buffer.concat(chunks).toString('latin1');
}

it('rebuilds the original archive of a layer from any offset', async () => {
  await mkdir(join(files, 'etc'));
  await writeFile(join(files, 'etc/hosts'), '0123456789');
  await writeFile(Buffer.concat([Buffer.from(`${files}/`), Buffer.from([0xe9])]), 'latin');
  const archive = await write([
    bytes('<head>'),
    { type: 1, name: './etc/hosts', size: 10, payload: 'AA==' },
    bytes('<more>'),
    { type: 1, name: 'empty', payload: null },
    { type: 1, name_raw: Buffer.from([0xe9]).toString('base64'), size: 5, payload: 'AA==' },
    bytes('<end>'),
  ]);
  const expected = '<head>0123456789<more>latin<end>';
  expect(archive.bytes).toBe(expected.length);
  for (let from = 0; from <= expected.length; from++)
    expect(await read(archive, from)).toBe(expected.slice(from));
});

it('rejects files outside the layer, and files that have shrunk', async () => {
  await writeFile(join(root, 'secret'), '0123456789');
  await symlink(root, join(files, 'out'));
  await symlink(join(root, 'secret'), join(files, 'link'));
  const file = (name: string, size = 10) => write([{ type: 1, name, size, payload: 'AA==' }]);
  await expect(read(await file('out/secret'))).rejects.toThrow(
    `The image layer in ${files} has files behind a symbolic link that points outside the layer.`,
  );
  await expect(read(await file('link'))).rejects.toThrow('ELOOP');
  await expect(read(await file('../../../secret'))).rejects.toThrow('ENOENT');
  await writeFile(join(files, 'short'), 'x');
  await expect(read(await file('short'))).rejects.toThrow(
    'short is shorter than the size that its image layer records',
  );
});

it("derives a layer's chain ID from all lower layers", () => {
  // The second ID is the output of `printf 'a b' | sha256sum`.
  const chainId = 'sha256:c8687a08aa5d6ed2044328fa6a697ab8e96dc34291e8c2034ae8c38e6fcc6d65';
  expect(chainIds(['a', 'b'])).toEqual(['a', chainId]);
});

it("fails to read an image if Docker's storage has another location or layout", async () => {
  const image = { id: diffId, layers: [diffId], architecture: 'amd64' };
  await expect(readStoredImage({ root, driver: 'overlay2', isContainerd: false }, image)).rejects.toThrow(
    `Cannot read image ${diffId} from Docker's data directory ${root} (storage driver overlay2).`,
  );
});
