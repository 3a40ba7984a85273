import { feedCommand, runCommand, streamCommandOutput } from '../lib/command.ts';
import { asCoveyError } from '../lib/errors.ts';
import { type NumericUser, resolveContainerUser } from './image-user.ts';

/** A Docker volume by its name, or a directory on the node by its path. */
interface MountSource {
  type: 'volume' | 'bind';
  source: string;
}

/** A container that only refers to volumes, so that Compose passes them on to its replacement. */
interface PlaceholderContainer {
  name: string;
  project: string;
  service: string;
  number: number;
  image: string;
  volumes: readonly { name: string; target: string }[];
}

/**
 * Reaches volumes and host paths through containers that are never started. The peer runs in a
 * container itself, where most of the node's directories are not visible.
 */
export interface MountAccess {
  /**
   * Passes a tar archive of a directory in the mount to `consume`, with numeric owners. Returns false
   * if `subpath` is set and does not exist.
   * @param options.name the name of the temporary container
   * @param options.image any image on the node
   */
  read(
    from: MountSource & { subpath: string },
    consume: (archive: AsyncIterable<Uint8Array>) => Promise<void>,
    options: { name: string; image: string; signal: AbortSignal },
  ): Promise<boolean>;
  /** Passes a tar archive of one path in a container to `consume`. Returns false if it does not exist. */
  readFromContainer(
    from: { name: string; path: string },
    consume: (archive: AsyncIterable<Uint8Array>) => Promise<void>,
    signal: AbortSignal,
  ): Promise<boolean>;
  /** Removes the temporary container of an interrupted `read`, if it exists. */
  removeReader(name: string): Promise<void>;
  createPlaceholder(container: PlaceholderContainer, signal: AbortSignal): Promise<void>;
  /**
   * Copies a volume into a new volume of the `local` driver, with owners and modes.
   * @param options.name the start of the temporary containers' names
   * @param options.labels the labels of the new volume
   */
  copyVolume(
    from: string,
    to: string,
    options: { name: string; image: string; labels: Readonly<Record<string, string>>; signal: AbortSignal },
  ): Promise<void>;
  /** Removes the temporary containers of an interrupted `copyVolume`, if they exist. */
  removeCopiers(name: string): Promise<void>;
  /**
   * Returns the IDs with which an image's containers start. Returns undefined if the image is missing
   * or does not have the user.
   * @param options.user replaces the image's `USER`
   * @param options.name the name of the temporary container
   */
  imageUser(
    image: string,
    options: { user: string | undefined; name: string; signal: AbortSignal },
  ): Promise<NumericUser | undefined>;
}

const READER_TARGET = '/covey-source';

const TAR_HEADER_BYTES = 512;
const MAX_PASSWD_BYTES = 1024 * 1024;

const isMissingFile = (thrown: unknown): boolean =>
  /could not find the file|no such container:path/i.test(asCoveyError(thrown).message);

/** `--mount` takes one line of CSV. */
const mountArguments = (fields: readonly string[]) => [
  '--mount',
  fields.map((field) => `"${field.replaceAll('"', '""')}"`).join(','),
];

const labelArguments = (labels: Readonly<Record<string, string>>) =>
  Object.entries(labels).flatMap(([key, value]) => ['--label', `com.docker.compose.${key}=${value}`]);

export function createMountAccess({ socket }: { socket?: string } = {}): MountAccess {
  const env: Record<string, string> = socket === undefined ? {} : { DOCKER_HOST: `unix://${socket}` };

  async function create(name: string, image: string, args: readonly string[], signal: AbortSignal) {
    const inert = ['--pull', 'never', '--network', 'none', '--entrypoint', '/covey-never-started'];
    const options = { env, signal, timeoutMs: 300_000, label: `docker create (container ${name})` };
    await runCommand('docker', ['create', '--name', name, ...inert, ...args, '--', image], options);
  }

  // This takes no signal, because the container must also be removed after an abort. `--volumes`
  // removes only the volumes that Docker has created for the image.
  async function removeReader(name: string): Promise<void> {
    await runCommand('docker', ['rm', '--force', '--volumes', name], { env }).catch((thrown) => {
      if (!/no such container/i.test(asCoveyError(thrown).message)) throw thrown;
    });
  }

  async function removeCopiers(name: string): Promise<void> {
    for (const end of ['from', 'to']) await removeReader(`${name}-${end}`);
  }

  async function readPasswd(name: string, image: string, signal: AbortSignal): Promise<string> {
    await removeReader(name);
    try {
      await create(name, image, labelArguments({ project: '', service: '' }), signal);
      const args = ['cp', '--follow-link', `${name}:/etc/passwd`, '-'];
      let archive = '';
      for await (const chunk of streamCommandOutput('docker', args, {
        env,
        signal,
        label: `docker cp (${name})`,
      })) {
        archive += Buffer.from(chunk).toString('latin1');
        if (archive.length > MAX_PASSWD_BYTES) break;
      }
      return archive.slice(TAR_HEADER_BYTES);
    } catch (thrown) {
      if (isMissingFile(thrown)) return '';
      throw thrown;
    } finally {
      await removeReader(name);
    }
  }

  return {
    removeReader,
    removeCopiers,

    async imageUser(image, { user, name, signal }) {
      const inspect = ['image', 'inspect', '--format', '{{.Config.User}}', '--', image];
      const { exitCode, stdout } = await runCommand('docker', inspect, { env, signal, accept: [0, 1] });
      if (exitCode !== 0) return undefined;
      return resolveContainerUser(user ?? stdout.trim(), () => readPasswd(name, image, signal));
    },

    async copyVolume(from, to, { name, image, labels, signal }) {
      const createWith = (end: string, fields: readonly string[]) => {
        const mount = mountArguments(['type=volume', `target=${READER_TARGET}`, 'volume-nocopy', ...fields]);
        const args = [...mount, ...labelArguments({ project: '', service: '' })];
        return create(`${name}-${end}`, image, args, signal);
      };
      await removeCopiers(name);
      try {
        const labelFields = Object.entries(labels).map(([key, value]) => `volume-label=${key}=${value}`);
        await createWith('from', [`source=${from}`, 'readonly']);
        await createWith('to', [`source=${to}`, ...labelFields]);
        const options = { env, signal, label: `docker cp (${from})` };
        // The archive contains the directory itself, so that the copy gets its owner and mode.
        const archive = streamCommandOutput('docker', ['cp', `${name}-from:${READER_TARGET}`, '-'], options);
        await feedCommand('docker', ['cp', '-', `${name}-to:/`], archive, options);
      } finally {
        await removeCopiers(name);
      }
    },

    async read({ type, source, subpath }, consume, { name, image, signal }) {
      const fields = [`type=${type}`, `source=${source}`, `target=${READER_TARGET}`, 'readonly'];
      const mount = mountArguments(type === 'volume' ? [...fields, 'volume-nocopy'] : fields);
      await removeReader(name);
      try {
        // A built image has the labels of its project, and the container would inherit them.
        await create(name, image, [...mount, ...labelArguments({ project: '', service: '' })], signal);
        const directory = subpath === '' ? READER_TARGET : `${READER_TARGET}/${subpath}`;
        const args = ['cp', `${name}:${directory}/.`, '-'];
        await consume(streamCommandOutput('docker', args, { env, signal, label: `docker cp (${source})` }));
        return true;
      } catch (thrown) {
        if (isMissingFile(thrown) && subpath !== '') return false;
        throw thrown;
      } finally {
        await removeReader(name);
      }
    },

    async readFromContainer({ name, path }, consume, signal) {
      try {
        const options = { env, signal, label: `docker cp (${path})` };
        await consume(streamCommandOutput('docker', ['cp', `${name}:${path}`, '-'], options));
        return true;
      } catch (thrown) {
        if (!isMissingFile(thrown)) throw thrown;
        // Docker 20.10 reports a missing container in the same words.
        await runCommand('docker', ['container', 'inspect', '--format', '{{.Id}}', name], { env, signal });
        return false;
      }
    },

    async createPlaceholder({ name, project, service, number, image, volumes }, signal) {
      const labels = {
        project,
        service,
        'container-number': `${number}`,
        oneoff: 'False',
        // No configuration has this hash, so Compose always replaces the container.
        'config-hash': 'placeholder',
      };
      const mounts = volumes.flatMap((volume) =>
        mountArguments(['type=volume', `source=${volume.name}`, `target=${volume.target}`]),
      );
      await create(name, image, [...mounts, ...labelArguments(labels)], signal);
    },
  };
}
