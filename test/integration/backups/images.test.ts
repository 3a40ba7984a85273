import { createHash } from 'node:crypto';
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { gzipSync } from 'node:zlib';
import { extract } from 'tar-stream';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createBackupImages, unusedImages } from '../../../src/backups/images.ts';
import { createRestic } from '../../../src/backups/restic.ts';
import type { ImageLayers } from '../../../src/docker/images/images.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { installRestic } from '../../support/restic.ts';
import { aWarning } from '../../support/warnings.ts';

const options = { signal: new AbortController().signal, report: () => undefined };
const APP = 'shop_master.ddb14';
const keptAs = (id: string) => `covey-kept/shopmasterddb14:${id.replace('sha256:', '')}`;
const digestOf = (bytes: Buffer) => `sha256:${createHash('sha256').update(bytes).digest('hex')}`;
let folder: string;

beforeAll(async () => {
  await installRestic();
  folder = await mkdtemp(join(tmpdir(), 'covey-images-'));
});
afterAll(() => rm(folder, { recursive: true, force: true }));

/** A Docker whose images are where containerd has them. It takes what it is given to load. */
function docker(name: string) {
  const root = join(folder, name);
  const blobs = join(root, 'containerd/daemon/io.containerd.content.v1.content/blobs/sha256');
  const images = new Map<string, ImageLayers>();
  const loaded = new Map<string, Buffer>();
  const put = async (bytes: Buffer, mediaType: string) => {
    await mkdir(blobs, { recursive: true });
    await writeFile(join(blobs, digestOf(bytes).replace('sha256:', '')), bytes);
    return { digest: digestOf(bytes), size: bytes.length, mediaType };
  };
  const engine = {
    image: async (name: string) => images.get(name),
    storage: async () => ({ root, driver: 'overlayfs', isContainerd: true }),
    tagImage: async (id: string, name: string) => {
      images.set(name, { id, layers: [], architecture: 'amd64' });
    },
    untagImage: async (name: string) => images.delete(name),
    loadImages: async (archive: NodeJS.ReadableStream) => {
      const files = new Map<string, Buffer>();
      const entries = extract();
      entries.on('entry', (header, content, next) => {
        const pieces: Buffer[] = [];
        content.on('data', (piece: Buffer) => pieces.push(piece));
        content.on('end', () => next(void files.set(header.name, Buffer.concat(pieces))));
      });
      await pipeline(archive, entries);
      const [item] = JSON.parse(`${files.get('manifest.json')}`);
      const layers = item.Layers.map((path: string) => files.get(path) ?? Buffer.alloc(0));
      for (const layer of layers) loaded.set(digestOf(layer), layer);
      images.set(item.RepoTags[0], { id: 'new', layers: layers.map(digestOf), architecture: 'amd64' });
    },
  };
  return {
    engine,
    images,
    loaded,
    /** Puts other bytes in the place of a layer, as a disk that fails. */
    damage: (layer: string, other: string) => {
      const name = digestOf(gzipSync(layer)).replace('sha256:', '');
      return writeFile(join(blobs, name), gzipSync(other));
    },
    /** Of these layers, packed as builds leave them. */
    make: async (...layers: string[]) => {
      const type = 'application/vnd.oci.image.layer.v1.tar+gzip';
      const plain = layers.map((text) => Buffer.from(text));
      const packed = [];
      for (const layer of plain) packed.push(await put(gzipSync(layer), type));
      const diffIds = plain.map(digestOf);
      const about = { architecture: 'amd64', rootfs: { type: 'layers', diff_ids: diffIds } };
      const config = await put(Buffer.from(JSON.stringify(about)), 'config');
      const { digest: id } = await put(Buffer.from(JSON.stringify({ config, layers: packed })), 'manifest');
      images.set(keptAs(id), { id, layers: diffIds, architecture: 'amd64' });
      return id;
    },
  };
}

async function world({ has = '' } = {}) {
  const url = await mkdtemp(join(folder, 'repository-'));
  const restic = createRestic({ place: join(folder, 'own'), ssh: async () => 'ssh' });
  const repository = { url, password: 'correct horse', credentials: {} };
  await restic.create(repository, options.signal);
  const place = join(folder, 'place');
  const onDisk = async <T>(name: string, work: (at: string) => Promise<T>) => {
    await mkdir(join(place, name), { recursive: true });
    return work(join(place, name)).finally(() => rm(join(place, name), { recursive: true }));
  };
  const settings = { cluster: 'c', limit: 0 } as Parameters<typeof images.save>[0]['settings'];
  const pulled: string[] = [];
  const registry = {
    has: async (name: string) => name === has,
    pull: async (name: string) => {
      if (name !== has) throw new CoveyError('failed', 'manifest unknown');
      pulled.push(name);
    },
  };
  const on = ({ engine }: ReturnType<typeof docker>, node: string) =>
    createBackupImages({ node, engine, restic, registry, onDisk });
  const images = on(docker('nobody'), 'n0');
  const list = () => restic.list(repository, options.signal);
  return { on, list, pulled, store: { repository, settings }, left: () => readdir(place) };
}

it('an image that no registry has goes once, and comes back layer by layer', async () => {
  const { on, list, store, left } = await world();
  const [old, fresh] = [docker('old'), docker('fresh')];
  const id = await old.make('base', 'app', 'app');
  const what = {
    app: APP,
    owner: undefined,
    images: { node: 'n1', ids: { 'shop-web': id }, services: { web: id }, architecture: 'amd64' },
    pulled: {},
  };
  const saved = await on(old, 'n1').save(store, what, options);
  expect(saved).toEqual({
    images: { ids: { 'shop-web': id }, services: { web: id }, architecture: 'amd64', pulled: {} },
    tags: [`image:${id.replace('sha256:', '')}`],
    warnings: [],
  });
  expect(await on(old, 'n1').save(store, what, options)).toEqual(saved);
  expect(await list()).toHaveLength(1);

  const come = { app: APP, owner: undefined, images: saved.images };
  expect(await on(fresh, 'n2').load(store, come, options)).toEqual({ warnings: [] });
  expect(fresh.images.get(keptAs(id))?.layers).toEqual(
    ['base', 'app', 'app'].map((text) => digestOf(Buffer.from(text))),
  );
  expect([...fresh.loaded.values()].map(String)).toEqual(['base', 'app']);
  expect(await left()).toEqual([]);
});

it('what is gone from the node is told of, in a backup and in a restore', async () => {
  const { on, list, store } = await world();
  const id = `sha256:${'a'.repeat(64)}`;
  const images = { node: 'n1', ids: { 'shop-web': id } };
  const saved = await on(docker('none'), 'n1').save(
    store,
    { app: APP, owner: undefined, images, pulled: {} },
    options,
  );
  expect(saved.warnings).toEqual([aWarning('backup-lacks-image', { subject: id })]);
  const { warnings } = await on(docker('other'), 'n2').load(
    store,
    { app: APP, owner: undefined, images: saved.images },
    options,
  );
  expect(warnings).toEqual([
    aWarning('image-not-restored', { subject: id, message: expect.stringContaining('not in the backup') }),
  ]);
  expect(await list()).toEqual([]);
});

it('goes when no backup needs it, but not while its app may be on its way', async () => {
  const { on, list, store } = await world();
  const node = docker('node');
  const id = await node.make('base');
  const images = on(node, 'n1');
  const { tags } = await images.save(
    store,
    { app: APP, owner: undefined, images: { node: 'n1', ids: { a: id } }, pulled: {} },
    options,
  );
  const snapshots = await list();
  const backup = { id: 'backup', at: Date.now(), host: 'n1', paths: [], tags: [APP, 'cluster:c', ...tags] };
  expect(unusedImages(snapshots, store.settings)).toEqual([]);
  const later = Date.now() + 9 * 86_400_000;
  const now = Date.now;
  Date.now = () => later;
  try {
    expect(unusedImages([...snapshots, backup], store.settings)).toEqual([]);
    expect(unusedImages(snapshots, store.settings)).toEqual([snapshots[0]?.id]);
  } finally {
    Date.now = now;
  }
});

it('what a registry has by its digest comes from there, and else goes with the backup', async () => {
  const has = `postgres@sha256:${'b'.repeat(64)}`;
  const { on, list, pulled, store } = await world({ has });
  const node = docker('pulling');
  const [one, other] = [await node.make('postgres'), await node.make('private')];
  const images = { node: 'n1', ids: { 'postgres:17': one, 'r.lab/private': other } };
  const from = { [one]: has, [other]: `r.lab/private@sha256:${'c'.repeat(64)}` };
  const what = { app: APP, owner: undefined, images, pulled: from };
  const saved = await on(node, 'n1').save(store, what, options);
  expect(saved.images.pulled).toEqual({ [one]: has });
  expect(await list()).toHaveLength(1);
  const fresh = docker('pulled');
  const come = { app: APP, owner: undefined, images: saved.images };
  expect(await on(fresh, 'n2').load(store, come, options)).toEqual({ warnings: [] });
  expect([pulled, [...fresh.images.keys()].toSorted()]).toEqual([
    [has],
    [keptAs(one), keptAs(other)].toSorted(),
  ]);
});

it('is neither sent nor taken where it is not what it was', async () => {
  const { on, list, store } = await world();
  const node = docker('failing');
  const id = await node.make('base');
  const what = { app: APP, owner: undefined, images: { node: 'n1', ids: { a: id } }, pulled: {} };
  await node.damage('base', 'bass');
  await expect(on(node, 'n1').save(store, what, options)).rejects.toThrow("is damaged on this node's disk.");
  expect(await list()).toEqual([]);
  await node.damage('base', 'base');
  const { images } = await on(node, 'n1').save(store, what, options);
  const other = docker('forgetful');
  other.engine.loadImages = async (archive) => {
    await pipeline(archive, async (pieces) => {
      for await (const _ of pieces);
    });
    other.images.set(keptAs(id), { id, layers: [], architecture: 'amd64' });
  };
  const { warnings } = await on(other, 'n2').load(store, { app: APP, owner: undefined, images }, options);
  expect(warnings).toEqual([
    aWarning('image-not-restored', {
      message: expect.stringContaining(`${keptAs(id)}, but its layers do not match the backup.`),
    }),
  ]);
  expect(other.images.size).toBe(0);
});
