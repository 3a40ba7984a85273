import { statfs } from 'node:fs/promises';
import { Readable } from 'node:stream';
import Docker from 'dockerode';
import { callDocker, type DockerRequest, fetchDockerSettings } from '../../../docker/docker-call.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { type ByteString, quotePath, type TreeItem } from '../../../lib/file-copy/entries.ts';
import { ifExists } from '../../../lib/files.ts';
import { type DeclaredMounts, mountsOfContainer } from './mounts.ts';
import { tarToTree, toDockerPath, treeToTar } from './tar-archive.ts';

/**
 * Docker's archive API, which also works on a stopped container. Docker locks the container during
 * a request, which blocks `docker inspect` and `docker stop`. A request must therefore never wait
 * for a client.
 */
export interface ContainerArchives {
  mounts(container: string, signal: AbortSignal): Promise<DeclaredMounts>;
  /** Returns the free space in Docker's data directory, or undefined if this peer cannot see it. */
  freeBytes(signal: AbortSignal): Promise<number | undefined>;
  /** Streams a path without following a final link. Yields nothing if the path does not exist. */
  read(container: string, path: ByteString, signal: AbortSignal): AsyncGenerator<TreeItem, void>;
  /** Extracts entries into `directory`, below the name `base`. It is not atomic. */
  write(
    container: string,
    destination: { directory: ByteString; base: ByteString },
    items: AsyncIterable<TreeItem>,
    signal: AbortSignal,
  ): Promise<void>;
}

const INSPECT_TIMEOUT_MS = 30_000;
const TRANSFER_TIMEOUT_MS = 60 * 60_000;

/** Some Docker versions create every mount point again for a copy, which fails in a read-only mount. */
function explainNestedMount(thrown: unknown): unknown {
  const { code, message } = asCoveyError(thrown);
  if (!/openat .*: read-only file system/.test(message)) return thrown;
  return new CoveyError(code, message, {
    cause: thrown,
    hint: 'This version of Docker cannot copy while a file, such as an env file, is mounted inside a read-only mount. Paths in volumes can still be copied. For other paths, remove `:ro` from that mount, or pipe the file through `covey exec`.',
  });
}

export function createContainerArchives(socket: string): ContainerArchives {
  const docker = new Docker({ socketPath: socket });
  const transfer = <T>(action: string, signal: AbortSignal, work: DockerRequest<T>) =>
    callDocker(action, { socket, signal, timeoutMs: TRANSFER_TIMEOUT_MS }, work).catch((thrown: unknown) =>
      Promise.reject(explainNestedMount(thrown)),
    );

  return {
    mounts: (container, signal) =>
      callDocker(
        `inspect container ${container}`,
        { socket, signal, timeoutMs: INSPECT_TIMEOUT_MS },
        async (abortSignal) =>
          mountsOfContainer(await docker.getContainer(container).inspect({ abortSignal })),
      ),

    async freeBytes(signal) {
      const limits = { socket, signal, timeoutMs: INSPECT_TIMEOUT_MS };
      const { DockerRootDir } = await callDocker('report its data directory', limits, (abortSignal) =>
        fetchDockerSettings(docker, abortSignal),
      );
      const disk = await ifExists(statfs(DockerRootDir));
      return disk && disk.bavail * disk.bsize;
    },

    async *read(container, path, signal) {
      const dockerPath = toDockerPath(path);
      const archive = await transfer(`read ${quotePath(path)}`, signal, (abortSignal) =>
        docker.getContainer(container).getArchive({ path: dockerPath, abortSignal }),
      ).catch((thrown: unknown) => {
        if (!/could not find the file/i.test(asCoveyError(thrown).message)) throw thrown;
      });
      if (archive) yield* tarToTree(archive as Readable);
    },

    async write(container, { directory, base }, items, signal) {
      const options = { path: toDockerPath(directory), noOverwriteDirNonDir: true };
      const archive = Readable.from(treeToTar(items, base), { objectMode: false });
      try {
        await transfer(`write to ${quotePath(directory)}`, signal, (abortSignal) =>
          docker.getContainer(container).putArchive(archive, { ...options, abortSignal }),
        );
      } finally {
        archive.destroy();
      }
    },
  };
}
