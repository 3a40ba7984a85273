import { z } from 'zod';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import type { RemoteHost } from '../remote.ts';

export interface HostMount {
  type: 'bind' | 'volume';
  /** The volume's name. Empty for a bind mount. */
  name: string;
  /** The path on the host. */
  source: string;
  target: string;
  isWritable: boolean;
  /** True if the data is at `source` only while a container uses the volume, as with NFS. */
  isAttachedOnDemand: boolean;
}

/** A container on the old host. */
export interface HostContainer {
  id: string;
  name: string;
  labels: Readonly<Record<string, string>>;
  /** Empty unless the container belongs to a compose project. */
  service: string;
  /** Also true while it is paused or restarting. */
  isRunning: boolean;
  startedAt: string;
  exitCode: number;
  /** The value for `docker update --restart`. */
  restartPolicy: string;
  /** The image as the compose file names it. */
  image: string;
  imageId: string;
  environment: ReadonlyMap<string, string>;
  /** The published ports, in each of the short forms that a compose file may use for them. */
  ports: string[];
  mounts: HostMount[];
}

const text = z.string().default('');
const texts = z.record(z.string(), z.string()).nullish();

const containerSchema = z.object({
  Id: z.string().regex(/^[0-9a-f]+$/),
  Name: text,
  Image: text,
  State: z.object({ Running: z.boolean(), StartedAt: text, ExitCode: z.number().default(0) }),
  Config: z.object({ Image: text, Labels: texts, Env: z.array(z.string()).nullish() }),
  HostConfig: z.object({
    RestartPolicy: z.object({ Name: text, MaximumRetryCount: z.number().default(0) }).nullish(),
    PortBindings: z
      .record(z.string(), z.array(z.object({ HostIp: text, HostPort: text })).nullable())
      .nullish(),
  }),
  Mounts: z
    .array(z.object({ Type: text, Name: text, Source: text, Destination: text, RW: z.boolean() }))
    .nullish(),
});
type InspectedContainer = z.output<typeof containerSchema>;

const volumeSchema = z.object({ Name: z.string(), Driver: text, Options: texts });
type InspectedVolume = z.output<typeof volumeSchema>;

/** `inspect` fails if a container was removed after it was listed, but still prints the others. */
const INSPECT_CONTAINERS = `ids=$(docker ps --all --quiet --no-trunc) || exit
if [ -z "$ids" ]; then echo '[]'; else docker container inspect $ids || docker info >/dev/null; fi`;

/** @throws CoveyError `denied` or `unavailable` if the SSH user cannot use Docker */
export async function assertDockerAccess(
  host: Pick<RemoteHost, 'name' | 'run'>,
  signal: AbortSignal,
): Promise<void> {
  try {
    await host.run(['docker', 'version', '--format', '{{.Server.Version}}'], { signal });
  } catch (thrown) {
    const { code, message } = asCoveyError(thrown);
    if (code !== 'failed') throw thrown;
    if (/permission denied/i.test(message))
      throw new CoveyError('denied', `The SSH user of ${host.name} has no access to Docker.`, {
        cause: thrown,
        hint: 'Connect as root, or add the user to the group docker with `sudo usermod -aG docker USER`.',
      });
    throw new CoveyError('unavailable', `Docker is not available on ${host.name}. ${message}`, {
      cause: thrown,
      hint: `Check that \`ssh ${shellQuote(host.name)} docker ps\` works.`,
    });
  }
}

/** Returns all containers of the host. Their mounts are as Docker reports them. */
export async function listHostContainers(host: RemoteHost, signal: AbortSignal): Promise<HostContainer[]> {
  const output = await host.run(['sh', '-c', INSPECT_CONTAINERS], {
    signal,
    label: 'Listing the containers',
  });
  return parseInspection(host, containerSchema, output).map(toHostContainer);
}

/** Returns the containers with the real location of each volume that is not a plain directory. */
export async function withVolumeLocations(
  host: RemoteHost,
  containers: readonly HostContainer[],
  signal: AbortSignal,
): Promise<HostContainer[]> {
  const names = new Set(containers.flatMap(({ mounts }) => mounts.flatMap(({ name }) => name || [])));
  const output =
    names.size === 0 ? '[]' : await host.run(['docker', 'volume', 'inspect', ...names], { signal });
  const volumes = new Map(parseInspection(host, volumeSchema, output).map((each) => [each.Name, each]));
  return containers.map((container) => ({
    ...container,
    mounts: container.mounts.map((mount) => locateVolume(mount, volumes.get(mount.name))),
  }));
}

function locateVolume(mount: HostMount, volume: InspectedVolume | undefined): HostMount {
  if (volume === undefined) return mount;
  const { o: options = '', device = '', type = '' } = volume.Options ?? {};
  if (volume.Driver === 'local' && /(^|,)r?bind(,|$)/.test(options)) return { ...mount, source: device };
  return { ...mount, isAttachedOnDemand: volume.Driver !== 'local' || device !== '' || type !== '' };
}

function parseInspection<Item>(host: RemoteHost, schema: z.ZodType<Item>, output: string): Item[] {
  try {
    return z.array(schema).parse(JSON.parse(output));
  } catch {
    // The output has the values of variables, so the error does not quote it.
    throw new CoveyError('failed', `Cannot parse the output of \`docker inspect\` on ${host.name}.`, {
      hint: `Check that \`ssh ${shellQuote(host.name)} true\` prints nothing. A login script must not write to standard output.`,
    });
  }
}

function toHostContainer(inspected: InspectedContainer): HostContainer {
  const { State: state, Config: config, HostConfig: hostConfig } = inspected;
  const { Name: policy, MaximumRetryCount: retries } = hostConfig.RestartPolicy ?? {};
  const assignments = (config.Env ?? []).filter((each) => each.includes('='));
  return {
    id: inspected.Id,
    name: inspected.Name.replace(/^\//, ''),
    labels: config.Labels ?? {},
    service: config.Labels?.['com.docker.compose.service'] ?? '',
    isRunning: state.Running,
    startedAt: state.StartedAt,
    exitCode: state.ExitCode,
    restartPolicy: policy === 'on-failure' && retries ? `${policy}:${retries}` : policy || 'no',
    image: config.Image,
    imageId: inspected.Image,
    environment: new Map(
      assignments.map((each) => [each.slice(0, each.indexOf('=')), each.slice(each.indexOf('=') + 1)]),
    ),
    ports: Object.entries(hostConfig.PortBindings ?? {}).flatMap(([port, bindings]) =>
      (bindings ?? []).flatMap(({ HostIp: address, HostPort: published }) => {
        const short = `${address && `${address}:`}${published}:${port}`;
        return [short.replace(/\/tcp$/, ''), short];
      }),
    ),
    mounts: (inspected.Mounts ?? [])
      .filter(({ Type: type }) => type === 'bind' || type === 'volume')
      .map((mount) => ({
        type: mount.Type === 'bind' ? 'bind' : 'volume',
        name: mount.Name,
        source: mount.Source.replace(/(?<=.)\/$/, ''),
        target: mount.Destination.replace(/(?<=.)\/$/, ''),
        isWritable: mount.RW,
        isAttachedOnDemand: false,
      })),
  };
}
