import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import type Docker from 'dockerode';
import { asCoveyError, CoveyError, ignoreCode } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import {
  type DockerCallOptions,
  dialDocker,
  fetchDockerSettings,
  type RunDockerRequest,
} from '../docker-call.ts';
import {
  builtImageName,
  IMPORTED_IMAGE_PREFIX,
  RETAINED_IMAGE_PREFIX,
  splitImageName,
} from './image-name.ts';

/** Docker API calls on images. Errors: as `Engine`. */
export interface ImageApi {
  /** Tags an image with a name such as `app_web:latest`. An existing tag is moved. */
  tagImage(id: string, name: string, options?: DockerCallOptions): Promise<void>;
  imageId(name: string, options?: DockerCallOptions): Promise<string | undefined>;
  hasImage(id: string, options?: DockerCallOptions): Promise<boolean>;
  /** Returns the tags in a repository such as `app_web`, or in all that match `kept/*`. */
  imageNames(repository: string, options?: DockerCallOptions): Promise<string[]>;
  /** Returns image ID -> size in bytes for a repository. Each size includes shared layers. */
  imageSizes(repository: string, options?: DockerCallOptions): Promise<Map<string, number>>;
  /** Returns, by service, the default names that compose gave to a project's built images. */
  builtNames(project: string, options?: DockerCallOptions): Promise<Record<string, string>>;
  /**
   * Removes a tag, and the image with its last tag. Returns false if a container needs the image.
   */
  untagImage(name: string, options?: DockerCallOptions): Promise<boolean>;
  image(name: string, options?: DockerCallOptions): Promise<ImageLayers | undefined>;
  imageDetails(name: string, options?: DockerCallOptions): Promise<ImageDetails | undefined>;
  imageConfig(name: string, options?: DockerCallOptions): Promise<ImageConfig | undefined>;
  /** Returns the paths that an image declares with `VOLUME`, sorted. */
  imageVolumes(name: string, options?: DockerCallOptions): Promise<string[]>;
  /** Returns the layers of all images, including untagged ones. */
  images(options?: DockerCallOptions): Promise<ImageLayers[]>;
  /**
   * Returns the reference by which an image was pulled, such as `postgres@sha256:…`. Returns
   * undefined if the image was built or came from another node.
   */
  pulledAs(name: string, options?: DockerCallOptions): Promise<string | undefined>;
  /**
   * Loads an archive in the format of `docker save`. Errors: also `refused` if the disk is full.
   */
  loadImages(archive: Readable, options?: DockerCallOptions): Promise<void>;
  /** Returns all images, except the intermediate ones of builds. */
  listImages(options?: DockerCallOptions): Promise<ListedImage[]>;
  /**
   * Reduces the build cache to `keepBytes`, and returns the freed bytes. It affects neither images
   * nor the cache entries of running builds.
   */
  pruneBuildCache(keepBytes: number, options?: DockerCallOptions): Promise<number>;
  storage(options?: DockerCallOptions): Promise<DockerStorage>;
  registrySettings(options?: DockerCallOptions): Promise<DockerRegistrySettings>;
}

/** The daemon's `registry-mirrors` and `insecure-registries`. */
export interface DockerRegistrySettings {
  /** The URLs of the mirrors of Docker Hub. */
  mirrors: string[];
  insecureHosts: string[];
  /** Each as `ADDRESS/PREFIX`. */
  insecureNetworks: string[];
}

export interface ListedImage {
  id: string;
  tags: string[];
  /** The image's `REPOSITORY@DIGEST` names. */
  digests: string[];
  labels: Readonly<Record<string, string>>;
}

export interface DockerStorage {
  root: string;
  driver: string;
  /** Whether Docker uses containerd's image store instead of the graph driver's. */
  isContainerd: boolean;
}

/**
 * An image as it runs on this node. For a multi-platform image, the variant that Docker selects.
 */
export interface ImageLayers {
  id: string;
  /** Diff IDs, ordered from the base layer up. */
  layers: string[];
  architecture: string;
  /** `REPOSITORY@DIGEST` for each registry that it came from. Empty if another node sent it. */
  digests?: readonly string[];
}

/** The defaults that an image gives its containers. */
export interface ImageConfig {
  id: string;
  /** Entries of the form `NAME=value`. */
  environment: readonly string[];
  entrypoint: readonly string[];
  command: readonly string[];
  user: string;
  workdir: string;
}

/** The facts that decide whether a local image is used instead of a pull or a build. */
export interface ImageDetails {
  id: string;
  architecture: string;
  /** Milliseconds since the epoch. */
  createdAt: number;
  /** The time of the image's last tag on this node, in milliseconds since the epoch, or 0. */
  taggedAt: number;
  /** Compose has built the image or its base, on any machine. */
  isComposeBuild: boolean;
  /** A release of any app retains the image. */
  isRetained: boolean;
}

const COMPOSE_PROJECT_LABEL = 'com.docker.compose.project';

/** Docker omits an unknown time, or reports it as the year 1. */
const parseDockerTime = (text: string | undefined): number => Math.max(Date.parse(text ?? '') || 0, 0);

/** Removing the layers of a large image is slow. */
const REMOVE_TIMEOUT_MS = 120_000;

const PRUNE_TIMEOUT_MS = 30 * 60_000;

/** An archive may come from another node over a slow connection. */
const LOAD_TIMEOUT_MS = 24 * 60 * 60_000;

export function createImageApi(docker: Docker, call: RunDockerRequest): ImageApi {
  const inspect = (name: string, options: DockerCallOptions | undefined) =>
    call(`inspect image ${name}`, options, (abortSignal) =>
      // The library's types have no signal here, but it accepts one.
      docker.getImage(name).inspect({ abortSignal } as object),
    );
  const image: ImageApi['image'] = async (name, options) => {
    const found = await inspect(name, options).catch(ignoreCode('not-found'));
    if (!found) return undefined;
    const { Id, RootFS, Architecture, RepoDigests } = found;
    return { id: Id, layers: RootFS.Layers ?? [], architecture: Architecture, digests: RepoDigests ?? [] };
  };
  const imageId: ImageApi['imageId'] = async (name, options) => (await image(name, options))?.id;

  return {
    image,
    imageId,

    async imageDetails(name, options) {
      const found = await inspect(name, options).catch(ignoreCode('not-found'));
      if (!found) return undefined;
      const { Metadata } = found as { Metadata?: { LastTagTime?: string } };
      return {
        id: found.Id,
        architecture: found.Architecture,
        createdAt: parseDockerTime(found.Created),
        taggedAt: parseDockerTime(Metadata?.LastTagTime),
        isComposeBuild: found.Config?.Labels?.[COMPOSE_PROJECT_LABEL] !== undefined,
        isRetained: (found.RepoTags ?? []).some((tag) => tag.startsWith(RETAINED_IMAGE_PREFIX)),
      };
    },

    async imageConfig(name, options) {
      const found = await inspect(name, options).catch(ignoreCode('not-found'));
      if (!found) return undefined;
      const { Env, Entrypoint, Cmd, User, WorkingDir } = found.Config ?? {};
      return {
        id: found.Id,
        environment: Env ?? [],
        entrypoint: [Entrypoint ?? []].flat(),
        command: Cmd ?? [],
        user: User ?? '',
        workdir: WorkingDir ?? '',
      };
    },

    async imageVolumes(name, options) {
      const { Config } = await inspect(name, options);
      return Object.keys(Config?.Volumes ?? {}).sort();
    },

    async pulledAs(name, options) {
      const { RepoDigests, Config } = await inspect(name, options);
      // In containerd's store, a locally built image also has a digest for each of its tags.
      if (Config?.Labels?.[COMPOSE_PROJECT_LABEL] !== undefined) return undefined;
      const localPrefixes = [RETAINED_IMAGE_PREFIX, IMPORTED_IMAGE_PREFIX];
      return (RepoDigests ?? []).find((each) => !localPrefixes.some((prefix) => each.startsWith(prefix)));
    },

    async images(options) {
      const list = (abortSignal: AbortSignal) => docker.listImages({ all: true, abortSignal });
      const found: ImageLayers[] = [];
      for (const { Id } of await call('list images', options, list)) {
        const inspected = await image(Id, options);
        if (inspected) found.push(inspected); // A missing image has been removed since the listing.
      }
      return found;
    },

    listImages: (options) =>
      call('list images', options, async (abortSignal) => {
        const realNames = (names: string[] | undefined) =>
          (names ?? []).filter((name) => !name.startsWith('<none>'));
        return (await docker.listImages({ abortSignal })).map(({ Id, RepoTags, RepoDigests, Labels }) => ({
          id: Id,
          tags: realNames(RepoTags),
          digests: realNames(RepoDigests),
          labels: Labels ?? {},
        }));
      }),

    async pruneBuildCache(keepBytes, options) {
      // The library's `pruneBuilder` drops its parameters. API 1.48 has renamed `keep-storage`.
      const request = {
        path: '/build/prune?',
        method: 'POST',
        options: { all: true, 'keep-storage': keepBytes, 'reserved-space': keepBytes },
        statusCodes: { 200: true, 500: 'server error' },
      };
      const prune = (abortSignal: AbortSignal) =>
        dialDocker<{ SpaceReclaimed?: number } | null>(docker, { ...request, abortSignal });
      return (await call('prune the build cache', options, prune, PRUNE_TIMEOUT_MS))?.SpaceReclaimed ?? 0;
    },

    storage: (options) =>
      call('report its storage configuration', options, async (abortSignal) => {
        const { DockerRootDir, Driver, DriverStatus } = await fetchDockerSettings(docker, abortSignal);
        const isContainerd = DriverStatus.some(([, value]) => value.startsWith('io.containerd.snapshotter'));
        return { root: DockerRootDir, driver: Driver, isContainerd };
      }),

    registrySettings: (options) =>
      call('report its registry settings', options, async (abortSignal) => {
        const config = (await fetchDockerSettings(docker, abortSignal)).RegistryConfig;
        const registries = Object.entries(config?.IndexConfigs ?? {});
        return {
          mirrors: config?.Mirrors ?? [],
          insecureHosts: registries.flatMap(([host, { Secure }]) => (Secure ? [] : [host])),
          insecureNetworks: config?.InsecureRegistryCIDRs ?? [],
        };
      }),

    async loadImages(archive, options) {
      const load = async (abortSignal: AbortSignal) => {
        // With `quiet`, Docker responds only at the end, and reports a failure in the HTTP status.
        const response = await docker.loadImage(archive, { quiet: true, abortSignal });
        return text(response);
      };
      const output = await call('load images', options, load, LOAD_TIMEOUT_MS).catch((thrown) => {
        throw explainFullDisk(asCoveyError(thrown));
      });
      const lines = output.split('\n').filter((line) => line !== '');
      // With containerd's store, Docker does not report a failure to unpack an image as an error.
      const failureOf = ({ error, stream }: { error?: string; stream?: string }) =>
        error ?? (stream?.startsWith('Error unpacking image') ? stream.trim() : undefined);
      const failure = lines.map((line) => failureOf(JSON.parse(line))).find((text) => text !== undefined);
      if (failure !== undefined)
        throw explainFullDisk(
          new CoveyError('failed', joinSentences([`Docker could not load images: ${failure}`])),
        );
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
        const prefix = repository.endsWith('/*') ? repository.slice(0, -1) : `${repository}:`;
        // Docker lists all tags of a matching image, including those in other repositories.
        return images.flatMap(({ RepoTags }) => (RepoTags ?? []).filter((name) => name.startsWith(prefix)));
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
          const name = builtImageName(project, service);
          // A derived image inherits the labels, but not the name.
          return (RepoTags ?? []).includes(`${name}:latest`) ? [[service, name]] : [];
        });
        return Object.fromEntries(found);
      }),

    async untagImage(name, options) {
      const remove = (abortSignal: AbortSignal) => docker.getImage(name).remove({ abortSignal });
      try {
        await call(`remove image ${name}`, options, remove, REMOVE_TIMEOUT_MS);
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

/**
 * Converts a disk-full error into `refused`. Docker reports that cause only in the message text.
 */
function explainFullDisk(error: CoveyError): CoveyError {
  if (!/no space left on device|disk quota exceeded/i.test(error.message)) return error;
  return new CoveyError('refused', `Docker's disk is full: ${error.message}`, {
    hint: 'Free disk space on the node, for example with `docker image prune`, which removes dangling images.',
  });
}
