import { createHash } from 'node:crypto';
import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { gzipSync } from 'node:zlib';
import { extract } from 'tar-stream';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { ImageLayers } from '../../../../../src/docker/images/images.ts';
import {
  createBackupImages,
  unusedImageBackups,
} from '../../../../../src/handlers/backups/contents/images.ts';
import { createRestic } from '../../../../../src/handlers/backups/restic/restic.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { installRestic } from '../../../../support/restic.ts';
import { aWarning } from '../../../../support/warnings.ts';

const options = { signal: new AbortController().signal, report: () => undefined };
const APP = 'shop_master.ddb14';
const retainedName = (id: string) => `covey-kept/shopmasterddb14:${id.replace('sha256:', '')}`;
const digestOf = (bytes: Buffer) => `sha256:${createHash('sha256').update(bytes).digest('hex')}`;
let directory: string;

beforeAll(async () => {
  await installRestic();
  directory = await mkdtemp(join(tmpdir(), 'covey-images-'));
});
afterAll(() => rm(directory, { recursive: true, force: true }));

/** A fake Docker engine that stores its images in containerd's layout and loads any archive. */
function fakeDocker(name: string) {
  const root = join(directory, name);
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
        const chunks: Buffer[] = [];
        content.on('data', (chunk: Buffer) => chunks.push(chunk));
        content.on('end', () => next(void files.set(header.name, Buffer.concat(chunks))));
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
    /** Overwrites a layer with other bytes, like a failing disk. */
    damage: (layer: string, other: string) => {
      const name = digestOf(gzipSync(layer)).replace('sha256:', '');
      return writeFile(join(blobs, name), gzipSync(other));
    },
    /** Creates an image from these layers, compressed as they are after a build. */
    make: async (...layers: string[]) => {
      const type = 'application/vnd.oci.image.layer.v1.tar+gzip';
      const plain = layers.map((text) => Buffer.from(text));
      const compressed = [];
      for (const layer of plain) compressed.push(await put(gzipSync(layer), type));
      const diffIds = plain.map(digestOf);
      const imageConfig = { architecture: 'amd64', rootfs: { type: 'layers', diff_ids: diffIds } };
      const config = await put(Buffer.from(JSON.stringify(imageConfig)), 'config');
      const { digest: id } = await put(
        Buffer.from(JSON.stringify({ config, layers: compressed })),
        'manifest',
      );
      images.set(retainedName(id), { id, layers: diffIds, architecture: 'amd64' });
      return id;
    },
  };
}

async function setUp({ has = '' } = {}) {
  const url = await mkdtemp(join(directory, 'repository-'));
  const restic = createRestic({ workDir: join(directory, 'own'), ssh: async () => 'ssh' });
  const repository = { url, password: 'correct horse', credentials: {} };
  await restic.create(repository, options.signal);
  const workDir = join(directory, 'place');
  const onDisk = async <T>(name: string, work: (at: string) => Promise<T>) => {
    await mkdir(join(workDir, name), { recursive: true });
    return work(join(workDir, name)).finally(() => rm(join(workDir, name), { recursive: true }));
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
  const on = ({ engine }: ReturnType<typeof fakeDocker>, node: string) =>
    createBackupImages({ node, engine, restic, registry, onDisk });
  const images = on(fakeDocker('nobody'), 'n0');
  const list = () => restic.list(repository, options.signal);
  return { on, list, pulled, store: { repository, settings }, left: () => readdir(workDir) };
}

it('uploads an image that no registry has only once, and restores all of its layers', async () => {
  const { on, list, store, left } = await setUp();
  const [old, fresh] = [fakeDocker('old'), fakeDocker('fresh')];
  const id = await old.make('base', 'app', 'app');
  const saveRequest = {
    app: APP,
    owner: undefined,
    images: { node: 'n1', ids: { 'shop-web': id }, services: { web: id }, architecture: 'amd64' },
    pulled: {},
  };
  const saved = await on(old, 'n1').save(store, saveRequest, options);
  expect(saved).toEqual({
    images: { ids: { 'shop-web': id }, services: { web: id }, architecture: 'amd64', pulled: {} },
    tags: [`image:${id.replace('sha256:', '')}`],
    warnings: [],
  });
  expect(await on(old, 'n1').save(store, saveRequest, options)).toEqual(saved);
  expect(await list()).toHaveLength(1);

  const loadRequest = { app: APP, owner: undefined, images: saved.images };
  expect(await on(fresh, 'n2').load(store, loadRequest, options)).toEqual({ warnings: [] });
  expect(fresh.images.get(retainedName(id))?.layers).toEqual(
    ['base', 'app', 'app'].map((text) => digestOf(Buffer.from(text))),
  );
  expect([...fresh.loaded.values()].map(String)).toEqual(['base', 'app']);
  expect(await left()).toEqual([]);
});

it('warns in both the backup and the restore about an image that is missing from the node', async () => {
  const { on, list, store } = await setUp();
  const id = `sha256:${'a'.repeat(64)}`;
  const images = { node: 'n1', ids: { 'shop-web': id } };
  const saved = await on(fakeDocker('none'), 'n1').save(
    store,
    { app: APP, owner: undefined, images, pulled: {} },
    options,
  );
  expect(saved.warnings).toEqual([aWarning('backup-lacks-image', { subject: id })]);
  const { warnings } = await on(fakeDocker('other'), 'n2').load(
    store,
    { app: APP, owner: undefined, images: saved.images },
    options,
  );
  expect(warnings).toEqual([
    aWarning('image-not-restored', { subject: id, message: expect.stringContaining('not in the backup') }),
  ]);
  expect(await list()).toEqual([]);
});

it('reports an image backup as unused only if no backup needs it and its grace period has passed', async () => {
  const { on, list, store } = await setUp();
  const node = fakeDocker('node');
  const id = await node.make('base');
  const images = on(node, 'n1');
  const { tags } = await images.save(
    store,
    { app: APP, owner: undefined, images: { node: 'n1', ids: { a: id } }, pulled: {} },
    options,
  );
  const snapshots = await list();
  const backup = { id: 'backup', at: Date.now(), host: 'n1', paths: [], tags: [APP, 'cluster:c', ...tags] };
  expect(unusedImageBackups(snapshots, store.settings)).toEqual([]);
  const later = Date.now() + 9 * 86_400_000;
  const now = Date.now;
  Date.now = () => later;
  try {
    expect(unusedImageBackups([...snapshots, backup], store.settings)).toEqual([]);
    expect(unusedImageBackups(snapshots, store.settings)).toEqual([snapshots[0]?.id]);
  } finally {
    Date.now = now;
  }
});

it('restores an image from the registry that has its digest, and backs up the other images', async () => {
  const has = `postgres@sha256:${'b'.repeat(64)}`;
  const { on, list, pulled, store } = await setUp({ has });
  const node = fakeDocker('pulling');
  const [one, other] = [await node.make('postgres'), await node.make('private')];
  const images = { node: 'n1', ids: { 'postgres:17': one, 'r.lab/private': other } };
  const from = { [one]: has, [other]: `r.lab/private@sha256:${'c'.repeat(64)}` };
  const saveRequest = { app: APP, owner: undefined, images, pulled: from };
  const saved = await on(node, 'n1').save(store, saveRequest, options);
  expect(saved.images.pulled).toEqual({ [one]: has });
  expect(await list()).toHaveLength(1);
  const fresh = fakeDocker('pulled');
  const loadRequest = { app: APP, owner: undefined, images: saved.images };
  expect(await on(fresh, 'n2').load(store, loadRequest, options)).toEqual({ warnings: [] });
  expect([pulled, [...fresh.images.keys()].toSorted()]).toEqual([
    [has],
    [retainedName(one), retainedName(other)].toSorted(),
  ]);
});

it('rejects a damaged layer in a backup, and discards a loaded image whose layers do not match', async () => {
  const { on, list, store } = await setUp();
  const node = fakeDocker('failing');
  const id = await node.make('base');
  const saveRequest = { app: APP, owner: undefined, images: { node: 'n1', ids: { a: id } }, pulled: {} };
  await node.damage('base', 'bass');
  await expect(on(node, 'n1').save(store, saveRequest, options)).rejects.toThrow(
    "is damaged on this node's disk.",
  );
  expect(await list()).toEqual([]);
  await node.damage('base', 'base');
  const { images } = await on(node, 'n1').save(store, saveRequest, options);
  const other = fakeDocker('forgetful');
  other.engine.loadImages = async (archive) => {
    await pipeline(archive, async (chunks) => {
      for await (const _ of chunks);
    });
    other.images.set(retainedName(id), { id, layers: [], architecture: 'amd64' });
  };
  const { warnings } = await on(other, 'n2').load(store, { app: APP, owner: undefined, images }, options);
  expect(warnings).toEqual([
    aWarning('image-not-restored', {
      message: expect.stringContaining(`${retainedName(id)}, but its layers do not match the backup.`),
    }),
  ]);
  expect(other.images.size).toBe(0);
});
