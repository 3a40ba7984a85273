import { createHash } from 'node:crypto';
import { createReadStream, createWriteStream } from 'node:fs';
import { mkdir, readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type Duplex, PassThrough, Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { isDeepStrictEqual } from 'node:util';
import { createGunzip, createZstdDecompress } from 'node:zlib';
import { z } from 'zod';
import { projectOf } from '../../../app/identity.ts';
import { type PastRelease, releaseImageIds } from '../../../app/releases.ts';
import type { Engine } from '../../../docker/engine.ts';
import { startImageLoad } from '../../../docker/images/image-archive.ts';
import { retainedImageName } from '../../../docker/images/image-name.ts';
import type { ImageRegistry } from '../../../docker/images/registry.ts';
import {
  readStoredImage,
  type StoredImage,
  UNCOMPRESSED_LAYER_TYPE,
} from '../../../docker/images/stored-images.ts';
import { paceBulkWork } from '../../../lib/cpu-pace.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import { IMAGE_TAG_PREFIX } from '../backup.ts';
import type { Restic, ResticOptions, ResticSnapshot } from '../restic/restic.ts';
import { type BackupStoreSettings, clusterTag, type OpenBackupStore } from '../store/store.ts';

/** The images of an app's release, as stored in the `app.json` of a backup. */
export const releaseImagesSchema = z.object({
  /** Image IDs by image name and by service, as in `PastRelease`. */
  ids: z.record(z.string(), z.string()),
  services: z.record(z.string(), z.string()).optional(),
  /** The CPU architecture of the node that ran them. Version 0.2.0 stored none. */
  architecture: z.string().optional(),
  /** Maps an image ID to the name and digest under which a registry serves exactly that image. */
  pulled: z.record(z.string(), z.string()),
});

type ReleaseImages = z.output<typeof releaseImagesSchema>;

/**
 * The file `image.json` in the backup of an image. The layers are stored next to it, uncompressed.
 */
const imageSchema = z.object({ version: z.literal(1), config: z.string(), layers: z.array(z.string()) });

/**
 * An unused image is retained this long, because the backup that needs it may still be uploading.
 */
const UNUSED_IMAGE_GRACE_MS = 8 * 24 * 3_600_000;

const hexOf = (digest: string): string => digest.replace('sha256:', '');

/** The tag of an image's backup, and of every app backup that needs the image. */
const imageTag = (id: string): string => `${IMAGE_TAG_PREFIX}${hexOf(id)}`;

/** Tags all image backups of a cluster. Not `clusterTag`, which identifies the backups of apps. */
const allImagesTag = ({ cluster }: Pick<BackupStoreSettings, 'cluster'>): string => `images:${cluster}`;

/**
 * Backs up the images that no registry has. Each image is a separate restic snapshot that is
 * uploaded once, because an image never changes while its app is backed up every day.
 */
export interface BackupImages {
  /**
   * Ensures that the repository contains the images of a release that no registry serves. Returns
   * the `tags` for the app backup that needs them. Errors: those of `Restic`.
   */
  save(
    store: OpenBackupStore,
    input: {
      app: string;
      owner: string | undefined;
      images: PastRelease['images'];
      pulled: Readonly<Record<string, string>>;
    },
    options: Required<ResticOptions>,
  ): Promise<{ images: ReleaseImages; tags: string[]; warnings: Problem[] }>;
  /**
   * Loads or pulls the images that Docker is missing. Returns a warning for each unavailable one.
   */
  load(
    store: OpenBackupStore,
    input: { app: string; owner: string | undefined; images: ReleaseImages },
    options: Required<ResticOptions>,
  ): Promise<{ warnings: Problem[] }>;
}

/** Returns the IDs of the image snapshots that none of the backups among `snapshots` needs. */
export function unusedImageBackups(
  snapshots: readonly ResticSnapshot[],
  settings: Pick<BackupStoreSettings, 'cluster'>,
): string[] {
  const tagged = (tag: string) => snapshots.filter(({ tags }) => tags.includes(tag));
  const needed = new Set(tagged(clusterTag(settings)).flatMap(({ tags }) => tags));
  return tagged(allImagesTag(settings))
    .filter(({ at, tags }) => at < Date.now() - UNUSED_IMAGE_GRACE_MS && !tags.some((tag) => needed.has(tag)))
    .map(({ id }) => id);
}

export function createBackupImages(deps: {
  node: string;
  engine: Pick<Engine, 'image' | 'loadImages' | 'storage' | 'tagImage' | 'untagImage'>;
  restic: Restic;
  registry: Pick<ImageRegistry, 'has' | 'pull'>;
  /** Runs `work` with a directory on a disk that has free space, and deletes it afterwards. */
  onDisk<T>(name: string, work: (directory: string) => Promise<T>): Promise<T>;
}): BackupImages {
  const { node, engine, restic, registry, onDisk } = deps;

  /** Uploads one image, reading its layers from Docker's storage on this node. */
  async function uploadImage(
    { repository, settings }: OpenBackupStore,
    id: string,
    image: StoredImage,
    options: Required<ResticOptions>,
  ) {
    const { signal, report } = options;
    await onDisk(`image-${hexOf(id).slice(0, 12)}`, async (directory) => {
      const layers = image.layers.map(({ diffId }) => diffId);
      const imageFile = { version: 1, config: image.config.toString('utf8'), layers };
      await writeFile(join(directory, 'image.json'), JSON.stringify(imageFile));
      await mkdir(join(directory, 'layers'));
      for (const layer of image.layers) {
        report(`reading image ${hexOf(id).slice(0, 12)}`);
        await writeLayer(join(directory, 'layers', hexOf(layer.diffId)), layer, signal);
      }
      const input = { directory, paths: ['image.json', 'layers'], host: node, at: Date.now() };
      const tags = [imageTag(id), allImagesTag(settings)];
      await restic.save(repository, { ...input, tags, limit: settings.limit }, options);
    });
  }

  const list = ({ repository, settings }: OpenBackupStore, signal: AbortSignal) =>
    restic.list(repository, signal, allImagesTag(settings));

  const save: BackupImages['save'] = async (store, { app, owner, images, pulled }, options) => {
    const { signal } = options;
    const storedTags = new Set((await list(store, signal)).flatMap(({ tags }) => tags));
    const inRegistry: Record<string, string> = {};
    const tags: string[] = [];
    const warnings: Problem[] = [];
    for (const id of releaseImageIds(images)) {
      const name = pulled[id];
      if (name !== undefined && (await registry.has(name, owner, signal))) {
        inRegistry[id] = name;
        continue;
      }
      try {
        if (!storedTags.has(imageTag(id))) {
          const image =
            (await engine.image(retainedImageName(projectOf(app), id), { signal })) ??
            (await engine.image(id, { signal }));
          if (image === undefined)
            throw new CoveyError('not-found', `${node} does not have the image ${id}.`);
          await uploadImage(
            store,
            id,
            await readStoredImage(await engine.storage({ signal }), image),
            options,
          );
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
      pulled: inRegistry,
    };
    return { images: saved, tags, warnings };
  };

  /** Loads an image into Docker from the image's backup. */
  async function restoreImage(
    { repository }: OpenBackupStore,
    snapshot: string,
    name: string,
    options: Required<ResticOptions>,
  ) {
    const { signal } = options;
    await onDisk(`loading-${name.slice(-12)}`, async (directory) => {
      await restic.load(
        repository,
        { id: snapshot, include: ['/image.json', '/layers'], into: directory },
        options,
      );
      const { config, layers } = imageSchema.parse(
        JSON.parse(await readFile(join(directory, 'image.json'), 'utf8')),
      );
      const fileOf = (digest: string) => join(directory, 'layers', hexOf(digest));
      const allLayers = await Promise.all(
        layers.map(async (digest) => {
          const { size: bytes } = await stat(fileOf(digest));
          return { digest, type: UNCOMPRESSED_LAYER_TYPE, bytes };
        }),
      );
      // An image can contain the same layer twice.
      const files = allLayers.filter(({ digest }, index) => layers.indexOf(digest) === index);
      const loading = startImageLoad(
        [{ name, config: Buffer.from(config), layers: allLayers }],
        files,
        (archive, stop) => engine.loadImages(archive, { signal: AbortSignal.any([signal, stop]) }),
      );
      try {
        for (const { digest } of files)
          for await (const chunk of createReadStream(fileOf(digest))) await loading.write(chunk);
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
    const snapshots = await list(store, signal);
    const warnings: Problem[] = [];
    for (const id of releaseImageIds({ ...images, node })) {
      const name = retainedImageName(projectOf(app), id);
      if ((await engine.image(name, { signal })) !== undefined) continue;
      report(`image ${hexOf(id).slice(0, 12)}`);
      const from = images.pulled[id];
      const snapshot = snapshots.findLast(({ tags }) => tags.includes(imageTag(id)))?.id;
      try {
        if (snapshot !== undefined) await restoreImage(store, snapshot, name, options);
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

/**
 * Writes a layer uncompressed, so that restic can deduplicate the content that images share.
 * Errors: `failed`.
 */
async function writeLayer(
  file: string,
  { diffId, type, open }: StoredImage['layers'][number],
  signal: AbortSignal,
) {
  const archive = await open();
  const hash = createHash('sha256');
  async function* hashing(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      hash.update(chunk);
      yield chunk;
      await paceBulkWork(signal);
    }
  }
  await pipeline(
    Readable.from(archive.read(0, signal)),
    createDecompressor(type),
    hashing,
    createWriteStream(file),
    {
      signal,
    },
  );
  if (`sha256:${hash.digest('hex')}` === diffId) return;
  throw new CoveyError('failed', `The layer ${diffId} is damaged on this node's disk.`, {
    hint: 'Deploy the app again, or run `covey app update APP` if its images are pulled from a registry.',
  });
}

function createDecompressor(type: string): Duplex {
  if (/[+.]gzip$/.test(type)) return createGunzip();
  return /[+.]zstd$/.test(type) ? createZstdDecompress() : new PassThrough();
}
