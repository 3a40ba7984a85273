import { createHash } from 'node:crypto';
import { createReadStream, createWriteStream } from 'node:fs';
import { mkdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type Duplex, PassThrough, Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { isDeepStrictEqual } from 'node:util';
import { createGunzip, createZstdDecompress } from 'node:zlib';
import { z } from 'zod';
import { projectOf } from '../app/identity.ts';
import { idsOf, type PastRelease } from '../app/releases.ts';
import type { Engine } from '../docker/engine.ts';
import { startLoading } from '../docker/images/image-archive.ts';
import { keptName } from '../docker/images/image-name.ts';
import type { Registry } from '../docker/images/registry.ts';
import { PLAIN_LAYER, readStoredImage, type StoredImage } from '../docker/images/stored-images.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';
import type { Problem } from '../lib/problem.ts';
import { createWarning } from '../lib/warnings.ts';
import { IMAGE } from './backup.ts';
import type { Kept, Repository, Restic, ResticOptions } from './restic.ts';
import { clusterTag, type StoreSettings } from './store.ts';

/** The images of an app's release, as `app.json` of a backup has them. */
export const releaseImagesSchema = z.object({
  /** As a past release has them: ids by name and by service. */
  ids: z.record(z.string(), z.string()),
  services: z.record(z.string(), z.string()).optional(),
  /** The CPU architecture of the node that ran them. Version 0.2.0 stored none. */
  architecture: z.string().optional(),
  /** By id, the name and digest by which a registry gives just this one. */
  pulled: z.record(z.string(), z.string()),
});

type ReleaseImages = z.output<typeof releaseImagesSchema>;

/** The file `image.json` of an image's own backup. Its layers are beside it, each unpacked. */
const imageSchema = z.object({ version: z.literal(1), config: z.string(), layers: z.array(z.string()) });

/** An image that no backup needs goes when it is so old, in ms: its app may still be on its way. */
const GRACE = 8 * 24 * 3_600_000;

const hexOf = (digest: string): string => digest.replace('sha256:', '');

/** What a backup of an app has among its tags for an image that it needs. */
const imageTag = (id: string): string => `${IMAGE}${hexOf(id)}`;

/** Not the cluster's tag, by which backups of apps are found. */
const allTag = ({ cluster }: Pick<StoreSettings, 'cluster'>): string => `images:${cluster}`;

interface Store {
  repository: Repository;
  settings: StoreSettings;
}

/**
 * The images that no registry has. Each is a backup of its own, made once: it never changes, while
 * its app has a new backup each day.
 */
export interface BackupImages {
  /**
   * Sees to it that the repository has the images of a release which no registry gives. `tags`: for
   * the backup that needs them. Errors: those of restic's driver.
   */
  save(
    store: Store,
    what: {
      app: string;
      owner: string | undefined;
      images: PastRelease['images'];
      pulled: Readonly<Record<string, string>>;
    },
    options: Required<ResticOptions>,
  ): Promise<{ images: ReleaseImages; tags: string[]; warnings: Problem[] }>;
  /** Gives Docker those that it lacks; `warnings`: those that no one gives any more. */
  load(
    store: Store,
    what: { app: string; owner: string | undefined; images: ReleaseImages },
    options: Required<ResticOptions>,
  ): Promise<{ warnings: Problem[] }>;
}

/** Returns the IDs of the image snapshots that none of the backups among `snapshots` needs. */
export function unusedImages(snapshots: readonly Kept[], settings: Pick<StoreSettings, 'cluster'>): string[] {
  const tagged = (tag: string) => snapshots.filter(({ tags }) => tags.includes(tag));
  const needed = new Set(tagged(clusterTag(settings)).flatMap(({ tags }) => tags));
  return tagged(allTag(settings))
    .filter(({ at, tags }) => at < Date.now() - GRACE && !tags.some((tag) => needed.has(tag)))
    .map(({ id }) => id);
}

export function createBackupImages(deps: {
  node: string;
  engine: Pick<Engine, 'image' | 'loadImages' | 'storage' | 'tagImage' | 'untagImage'>;
  restic: Restic;
  registry: Pick<Registry, 'has' | 'pull'>;
  /** Gives a folder on a disk with room, which goes with the end of `work`. */
  onDisk<T>(name: string, work: (folder: string) => Promise<T>): Promise<T>;
}): BackupImages {
  const { node, engine, restic, registry, onDisk } = deps;

  /** Sends one as it is kept on this node's disk. */
  async function send(
    { repository, settings }: Store,
    id: string,
    image: StoredImage,
    options: Required<ResticOptions>,
  ) {
    const { signal, report } = options;
    await onDisk(`image-${hexOf(id).slice(0, 12)}`, async (folder) => {
      const layers = image.layers.map(({ diffId }) => diffId);
      const about = { version: 1, config: image.config.toString('utf8'), layers };
      await writeFile(join(folder, 'image.json'), JSON.stringify(about));
      await mkdir(join(folder, 'layers'));
      for (const layer of image.layers) {
        report(-1, `reading image ${hexOf(id).slice(0, 12)}`);
        await writeLayer(join(folder, 'layers', hexOf(layer.diffId)), layer, signal);
      }
      const what = { folder, paths: ['image.json', 'layers'], host: node, at: Date.now() };
      const tags = [imageTag(id), allTag(settings)];
      await restic.save(repository, { ...what, tags, limit: settings.limit }, options);
    });
  }

  const list = ({ repository, settings }: Store, signal: AbortSignal) =>
    restic.list(repository, signal, allTag(settings));

  const save: BackupImages['save'] = async (store, { app, owner, images, pulled }, options) => {
    const { signal } = options;
    const kept = new Set((await list(store, signal)).flatMap(({ tags }) => tags));
    const given: Record<string, string> = {};
    const tags: string[] = [];
    const warnings: Problem[] = [];
    for (const id of idsOf(images)) {
      const name = pulled[id];
      if (name !== undefined && (await registry.has(name, owner, signal))) {
        given[id] = name;
        continue;
      }
      try {
        if (!kept.has(imageTag(id))) {
          const found =
            (await engine.image(keptName(projectOf(app), id), { signal })) ??
            (await engine.image(id, { signal }));
          if (found === undefined)
            throw new CoveyError('not-found', `${node} does not have the image ${id}.`);
          await send(store, id, await readStoredImage(await engine.storage({ signal }), found), options);
        }
        tags.push(imageTag(id));
      } catch (thrown) {
        const { code, message } = asCoveyError(thrown);
        if (code !== 'not-found') throw thrown;
        const text = `An image is not in the backup, so a restore would build or pull it again: ${message}`;
        warnings.push(
          createWarning('backup-lacks-image', { node, subject: id, message: joinSentences([text]) }),
        );
      }
    }
    const { ids, services, architecture } = images;
    const saved = {
      ids,
      ...(services && { services }),
      ...(architecture && { architecture }),
      pulled: given,
    };
    return { images: saved, tags, warnings };
  };

  /** Gives Docker an image out of its own backup. */
  async function bring(
    { repository }: Store,
    snapshot: string,
    name: string,
    options: Required<ResticOptions>,
  ) {
    const { signal } = options;
    await onDisk(`loading-${name.slice(-12)}`, async (folder) => {
      await restic.load(
        repository,
        { id: snapshot, include: ['/image.json', '/layers'], into: folder },
        options,
      );
      const { config, layers } = imageSchema.parse(
        JSON.parse(await readFile(join(folder, 'image.json'), 'utf8')),
      );
      const fileOf = (digest: string) => join(folder, 'layers', hexOf(digest));
      const files = await Promise.all(
        [...new Set(layers)].map(async (digest) => {
          const { size: bytes } = await stat(fileOf(digest));
          return { digest, type: PLAIN_LAYER, bytes };
        }),
      );
      const all = layers.map(
        (digest) => files.find((file) => file.digest === digest) ?? { digest, type: PLAIN_LAYER, bytes: 0 },
      );
      const loading = startLoading(
        [{ name, config: Buffer.from(config), layers: all }],
        files,
        (archive, stop) => engine.loadImages(archive, { signal: AbortSignal.any([signal, stop]) }),
      );
      try {
        for (const { digest } of files)
          for await (const piece of createReadStream(fileOf(digest))) await loading.write(piece);
      } catch (thrown) {
        loading.abort();
        throw thrown;
      }
      await loading.finish();
      if (isDeepStrictEqual((await engine.image(name, { signal }))?.layers, layers)) return;
      await engine.untagImage(name, { signal });
      throw new CoveyError(
        'failed',
        `Docker loaded the image ${name}, but its layers do not match the backup.`,
      );
    });
  }

  const load: BackupImages['load'] = async (store, { app, owner, images }, options) => {
    const { signal, report } = options;
    const kept = await list(store, signal);
    const warnings: Problem[] = [];
    for (const id of idsOf({ ...images, node })) {
      const name = keptName(projectOf(app), id);
      if ((await engine.image(name, { signal })) !== undefined) continue;
      report(-1, `image ${hexOf(id).slice(0, 12)}`);
      const from = images.pulled[id];
      const snapshot = kept.findLast(({ tags }) => tags.includes(imageTag(id)))?.id;
      try {
        if (snapshot !== undefined) await bring(store, snapshot, name, options);
        else if (from === undefined) throw new CoveyError('not-found', 'The image is not in the backup.');
        else {
          await registry.pull(from, owner, signal);
          await engine.tagImage(from, name, { signal });
        }
      } catch (thrown) {
        signal.throwIfAborted();
        const { code, message } = asCoveyError(thrown);
        if (code === 'refused') throw thrown;
        const text = `Image ${from ?? id} cannot be restored, so it is built or pulled again: ${message}`;
        warnings.push(
          createWarning('image-not-restored', { node, subject: id, message: joinSentences([text]) }),
        );
      }
    }
    return { warnings };
  };

  return { save, load };
}

/** Unpacked, so that restic finds what two images have in common. Errors: `failed`. */
async function writeLayer(
  file: string,
  { diffId, type, open }: StoredImage['layers'][number],
  signal: AbortSignal,
) {
  const archive = await open();
  const hash = createHash('sha256');
  const summed = new PassThrough().on('data', (bytes: Buffer) => hash.update(bytes));
  await pipeline(Readable.from(archive.read(0, signal)), unpacked(type), summed, createWriteStream(file), {
    signal,
  });
  if (`sha256:${hash.digest('hex')}` === diffId) return;
  throw new CoveyError('failed', `The layer ${diffId} is damaged on this node's disk.`, {
    hint: 'Deploy the app again, or run `covey update APP` if its images are pulled from a registry.',
  });
}

function unpacked(type: string): Duplex {
  if (/[+.]gzip$/.test(type)) return createGunzip();
  return /[+.]zstd$/.test(type) ? createZstdDecompress() : new PassThrough();
}
