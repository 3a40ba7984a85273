import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import type Docker from 'dockerode';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { type Call, type CallOptions, infoOf } from '../docker-call.ts';
import { builtName, KEPT, splitImageName } from './image-name.ts';

/** What Docker's API does with images. Errors: as of the engine that this is a part of. */
export interface Images {
  /** Gives an image (again) a name such as `app_web:latest`. */
  tagImage(id: string, name: string, options?: CallOptions): Promise<void>;
  imageId(name: string, options?: CallOptions): Promise<string | undefined>;
  hasImage(id: string, options?: CallOptions): Promise<boolean>;
  /** The tagged names in a repository such as `app_web`, or in all of `kept/*`. */
  imageNames(repository: string, options?: CallOptions): Promise<string[]>;
  /** Image -> its bytes, of those with a name in a repository: layers that they share in each. */
  imageSizes(repository: string, options?: CallOptions): Promise<Map<string, number>>;
  /** The names that compose gave by itself to what it has built for a project, by service. */
  builtNames(project: string, options?: CallOptions): Promise<Record<string, string>>;
  /** Takes a name from an image, and removes it with its last. False: a container needs it. */
  untagImage(name: string, options?: CallOptions): Promise<boolean>;
  image(name: string, options?: CallOptions): Promise<ImageLayers | undefined>;
  /** The same of all images, those without a name too. */
  images(options?: CallOptions): Promise<ImageLayers[]>;
  /**
   * By which name and digest it was pulled, such as `postgres@sha256:…`; undefined where it was
   * built, or came from another node.
   */
  pulledAs(name: string, options?: CallOptions): Promise<string | undefined>;
  /** Loads an archive as `docker save` makes it. Errors: also `refused` where the disk is full. */
  loadImages(archive: Readable, options?: CallOptions): Promise<void>;
  storage(options?: CallOptions): Promise<Storage>;
}

export interface Storage {
  root: string;
  driver: string;
  /** By containerd; else by the graph driver. */
  isContainerd: boolean;
}

/** An image as it runs here: of several platforms in one it is the one that Docker takes. */
export interface ImageLayers {
  id: string;
  /** Diff ids from the lowest on. */
  layers: string[];
  architecture: string;
  /** `REPOSITORY@DIGEST` in the registries that it came from; none where a node gave it. */
  digests?: readonly string[];
}

/** Removing the layers of a big image takes its time, in milliseconds. */
const REMOVE = 120_000;

/** An archive may come from another node over a slow line, in milliseconds. */
const LOAD = 24 * 60 * 60_000;

export function imageCalls(docker: Docker, call: Call): Images {
  const image: Images['image'] = async (name, options) => {
    // The library's types know no signal here; it takes one.
    const inspect = (abortSignal: AbortSignal) => docker.getImage(name).inspect({ abortSignal } as object);
    try {
      const found = await call(`inspect image ${name}`, options, inspect);
      const { Id, RootFS, Architecture, RepoDigests } = found;
      return {
        id: Id,
        layers: RootFS.Layers ?? [],
        architecture: Architecture,
        digests: RepoDigests ?? [],
      };
    } catch (thrown) {
      const error = asCoveyError(thrown);
      if (error.code === 'not-found') return undefined;
      throw error;
    }
  };
  const imageId: Images['imageId'] = async (name, options) => (await image(name, options))?.id;

  return {
    image,
    imageId,

    async pulledAs(name, options) {
      const inspect = (abortSignal: AbortSignal) => docker.getImage(name).inspect({ abortSignal } as object);
      const { RepoDigests, Config } = await call(`inspect image ${name}`, options, inspect);
      // With containerd's store what was built here has a digest for each of its names too.
      if (Config?.Labels?.['com.docker.compose.project'] !== undefined) return undefined;
      return (RepoDigests ?? []).find((each) => !each.startsWith(KEPT));
    },

    async images(options) {
      const list = (abortSignal: AbortSignal) => docker.listImages({ all: true, abortSignal });
      const found: ImageLayers[] = [];
      for (const { Id } of await call('list images', options, list)) {
        const one = await image(Id, options);
        if (one) found.push(one); // else it was removed meanwhile
      }
      return found;
    },

    storage: (options) =>
      call('report its storage configuration', options, async (abortSignal) => {
        const { DockerRootDir, Driver, DriverStatus } = await infoOf(docker, abortSignal);
        const isContainerd = DriverStatus.some(([, value]) => value.startsWith('io.containerd.snapshotter'));
        return { root: DockerRootDir, driver: Driver, isContainerd };
      }),

    async loadImages(archive, options) {
      const load = async (abortSignal: AbortSignal) => {
        // With `quiet` Docker says nothing before the end, and a failure by its status.
        const answer = await docker.loadImage(archive, { quiet: true, abortSignal });
        return text(answer);
      };
      const said = await call('load images', options, load, LOAD).catch((thrown) => {
        throw asFull(asCoveyError(thrown));
      });
      const lines = said.split('\n').filter((line) => line !== '');
      // With containerd's store it is no error to Docker that an image can't be unpacked.
      const failureOf = ({ error, stream }: { error?: string; stream?: string }) =>
        error ?? (stream?.startsWith('Error unpacking image') ? stream.trim() : undefined);
      const failure = lines.map((line) => failureOf(JSON.parse(line))).find((text) => text !== undefined);
      if (failure !== undefined)
        throw asFull(new CoveyError('failed', joinSentences([`Docker could not load images: ${failure}`])));
    },

    hasImage: async (id, options) => (await imageId(id, options)) !== undefined,

    async tagImage(id, name, options) {
      const { repo, tag } = splitImageName(name);
      await call(`tag image ${id} as ${name}`, options, (abortSignal) =>
        docker.getImage(id).tag({ repo, tag, abortSignal }),
      );
    },

    imageNames: (repository, options) =>
      call('list images', options, async (abortSignal) => {
        const images = await docker.listImages({ filters: { reference: [repository] }, abortSignal });
        const start = repository.endsWith('/*') ? repository.slice(0, -1) : `${repository}:`;
        // An image comes with all of its names.
        return images.flatMap(({ RepoTags }) => (RepoTags ?? []).filter((name) => name.startsWith(start)));
      }),

    imageSizes: (repository, options) =>
      call('list images', options, async (abortSignal) => {
        const images = await docker.listImages({ filters: { reference: [repository] }, abortSignal });
        return new Map(images.map(({ Id, Size }) => [Id, Size]));
      }),

    builtNames: (project, options) =>
      call('list images', options, async (abortSignal) => {
        const label = [`com.docker.compose.project=${project}`];
        const images = await docker.listImages({ filters: { label }, abortSignal });
        const found = images.flatMap(({ Labels, RepoTags }) => {
          const service = Labels?.['com.docker.compose.service'] ?? '';
          const name = builtName(project, service);
          // What is made of such an image has its labels, but not its name.
          return (RepoTags ?? []).includes(`${name}:latest`) ? [[service, name]] : [];
        });
        return Object.fromEntries(found);
      }),

    async untagImage(name, options) {
      const remove = (abortSignal: AbortSignal) => docker.getImage(name).remove({ abortSignal });
      try {
        await call(`remove image ${name}`, options, remove, REMOVE);
        return true;
      } catch (thrown) {
        const error = asCoveyError(thrown);
        if (error.code === 'not-found') return true;
        if (error.code === 'conflict') return false;
        throw error;
      }
    },
  };
}

/** Docker says only in words that its disk is full. */
function asFull(error: CoveyError): CoveyError {
  if (!/no space left on device|disk quota exceeded/i.test(error.message)) return error;
  return new CoveyError('refused', `Docker's disk is full: ${error.message}`, {
    hint: 'Free disk space on the node, for example with `docker image prune`, which removes dangling images.',
  });
}
