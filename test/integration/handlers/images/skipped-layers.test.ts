// Docker before 29.9 does not download a layer that it has already unpacked from another archive.
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { execa } from 'execa';
import { expect, it, onTestFinished } from 'vitest';
import { readStoredImage } from '../../../../src/docker/images/stored-images.ts';
import { type ImageNode, useNodes } from './image-nodes.ts';

const nodes = useNodes({ old: 'graph', master: 'containerd', slave: 'graph' });

const REGISTRY = '127.0.0.1:5000';
/** Serves each file of a directory as the manifest or the blob with that digest. */
const REGISTRY_SCRIPT = `
require('http').createServer((request, response) => {
  const digest = request.url.split('/').at(-1);
  const body = digest ? require('fs').readFileSync(process.argv[1] + '/' + digest) : '';
  const type = 'application/vnd.oci.image.manifest.v1+json';
  response.writeHead(200, { 'content-type': type, 'content-length': body.length }).end(body);
}).listen(5000, '127.0.0.1', () => console.log('ready'));`;

/**
 * Pulls a copy of an image of `old` into `master`, with a layer that is compressed at this level.
 * Returns the name by which a release retains it.
 */
async function pullCompressed(source: string, level: number): Promise<string> {
  const { old, master } = nodes;
  const directory = await mkdtemp(join(tmpdir(), 'covey-registry-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const put = async (type: string, content: Buffer) => {
    const digest = `sha256:${createHash('sha256').update(content).digest('hex')}`;
    await writeFile(join(directory, digest), content);
    return { mediaType: `application/vnd.oci.image.${type}`, digest, size: content.length };
  };
  const image = await storedImage(old, source);
  const layers = [];
  for (const layer of image.layers) {
    const archive = await buffer((await layer.open()).read(0, new AbortController().signal));
    layers.push(await put('layer.v1.tar+gzip', gzipSync(archive, { level })));
  }
  const config = await put('config.v1+json', image.config);
  const manifest = {
    schemaVersion: 2,
    mediaType: 'application/vnd.oci.image.manifest.v1+json',
    config,
    layers,
  };
  const { digest } = await put('manifest.v1+json', Buffer.from(JSON.stringify(manifest)));

  const inEngineNetwork = ['--net', '--target', `${master.pid}`];
  await execa('nsenter', [...inEngineNetwork, 'ip', 'link', 'set', 'lo', 'up']);
  const script = [process.execPath, '--input-type=commonjs', '--eval', REGISTRY_SCRIPT, directory];
  const registry = execa('nsenter', [...inEngineNetwork, ...script], { reject: false });
  try {
    await once(registry.stdout, 'data');
    await master.docker('pull', `${REGISTRY}/db@${digest}`);
  } finally {
    registry.kill();
    await registry;
  }
  // The fallback of the `build` step relies on this.
  expect(await master.engine.imageId(`${REGISTRY}/db@${digest}`)).toBe(digest);
  const name = `covey-kept/shop:${digest.replace('sha256:', '')}`;
  await master.docker('tag', digest, name);
  return name;
}

async function storedImage({ engine }: ImageNode, name: string) {
  const image = await engine.image(name);
  if (!image) throw new Error(`Image ${name} does not exist.`);
  return readStoredImage(await engine.storage(), image);
}

it('sends a pulled image whose layer Docker already had uncompressed, as after an import', async () => {
  const { old, master, slave } = nodes;
  const id = await old.build('covey-test/imported', ['imported']);
  const imported = `covey-kept/imported:${id.replace('sha256:', '')}`;
  await old.docker('tag', id, imported);
  await master.fetchImages('old', [imported]);
  const pulled = await pullCompressed(id, 9);
  await slave.fetchImages('master', [pulled]);
  expect(await slave.engine.imageId(pulled)).toBe(id);
  expect((await storedImage(master, pulled)).layers).toMatchObject([
    { type: 'application/vnd.oci.image.layer.v1.tar' },
  ]);
});

it('names the cause if Docker has a layer only with another compression', async () => {
  const id = await nodes.old.build('covey-test/recompressed', ['recompressed']);
  await pullCompressed(id, 1);
  await expect(nodes.slave.fetchImages('master', [await pullCompressed(id, 9)])).rejects.toMatchObject({
    code: 'not-found',
    message: expect.stringContaining('Docker before 29.9 does not download a layer'),
  });
});
