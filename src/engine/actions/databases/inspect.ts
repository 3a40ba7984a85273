import { posix } from 'node:path';
import type { Database, DataLocation } from '../../../app/databases/description.ts';
import {
  databaseDirectoryOf,
  dataLocationsOf,
  MYSQL_DIRECTORY,
  parseEnvironment,
  postgresDirectoryOf,
} from '../../../app/databases/locations.ts';
import { databaseOfImageName } from '../../../app/settings/data/known-images.ts';
import type { HelperContainer } from '../../../docker/attached-containers.ts';
import type { Compose } from '../../../docker/compose/compose.ts';
import type { TenantRunSettings } from '../../../docker/compose/tenancy.ts';
import type { Engine } from '../../../docker/engine.ts';
import { withHelperContainer } from '../../../docker/helper-container.ts';
import { retainedImageName } from '../../../docker/images/image-name.ts';
import type { ImageConfig } from '../../../docker/images/images.ts';
import { MINUTE_MS } from '../../../lib/durations.ts';
import { type ServiceDefinition, serviceDefinitionsOf } from './service.ts';

/** An app's data on this node: its live volumes, or a copy of them. */
export interface DatabaseSite {
  engine: Engine;
  /** The compose project to which the helper containers belong. */
  project: string;
  tenant: TenantRunSettings | undefined;
  /** Returns the directory of a volume, or undefined if covey does not store it here. */
  directoryOf(volume: string): Promise<string | undefined>;
  signal: AbortSignal;
}

/** A release whose databases are inspected. */
export interface DatabaseRelease {
  folder: string;
  project: string;
  /** Service -> image ID, for a release that is not pinned yet. */
  images?: Readonly<Record<string, string>> | undefined;
  /** Service -> image ID. A service that has this image is skipped. */
  except?: Readonly<Record<string, string>> | undefined;
  /** For the original of a preview: volume -> the preview's copy of it. */
  copies?: Readonly<Record<string, string>> | undefined;
}

/** A database, with everything that is needed to start its server. */
export interface InspectedDatabase {
  description: Database;
  definition: ServiceDefinition;
  /** Undefined if the node does not have the image. */
  image: ImageConfig | undefined;
}

/** Prints `KEY=value` lines about the image, and about the first of its arguments that has data. */
const PROBE_SCRIPT = `
program=$(command -v postgres || command -v mariadbd || command -v mysqld) || exit 0
echo "server=$("$program" --version)"
echo "libc=$(ldd --version 2>&1 | head -n 1)"
echo "icu=$(ldd "$program" | grep libicuuc)"
for directory; do
  [ -s "$directory/PG_VERSION" ] || [ -d "$directory/mysql" ] || continue
  cd "$directory"
  echo "directory=$directory"
  echo "version=$(head -c 20 PG_VERSION)"
  echo "kilobytes=$(du -sk base)"
  echo "free=$(stat -f -c '%a %S' .)"
  echo "tablespaces=$(ls pg_tblspc | head -n 1)"
  echo "standby=$(ls standby.signal recovery.conf)"
  break
done`;

const PROBE_TIMEOUT_MS = 2 * MINUTE_MS;

/** The containers of the old and the new image run at the same time, so they need different names. */
export type HelperRole = 'old' | 'new';

export const helperNameOf = (project: string, role: HelperRole): string =>
  `covey-database-${role}-${project}`;

/** Returns the services of a release that run a database server on a mount. It changes no data. */
export async function inspectDatabases(
  site: DatabaseSite,
  compose: Compose,
  { folder, project, images = {}, except = {}, copies }: DatabaseRelease,
  role: HelperRole = 'new',
): Promise<InspectedDatabase[]> {
  const { engine, tenant, signal } = site;
  const definitions = serviceDefinitionsOf(await compose.config(folder, project, { signal }), tenant, copies);
  const declared = await compose.images(folder, project, { signal });
  const found: InspectedDatabase[] = [];
  for (const [service, { name, isBuilt, pinned }] of Object.entries(declared)) {
    const definition = definitions.get(service);
    const id = images[service];
    if (definition === undefined || (id !== undefined && id === except[service])) continue;
    const references = id === undefined ? [pinned] : [retainedImageName(project, id), id];
    let image: ImageConfig | undefined;
    for (const each of references) image ??= each ? await engine.imageConfig(each, { signal }) : undefined;
    const isEstimate = image === undefined;
    // An image of that name may belong to another owner.
    if (isEstimate && !isBuilt && !tenant) image = await engine.imageConfig(name, { signal });
    if (image !== undefined && image.id === except[service]) continue;
    const facts = image ? await probeImage(site, definition, image, role) : estimateByName(definition, name);
    const mounts = writableMountsOf(definition);
    if (facts)
      found.push({ description: { ...facts, service, image: name, isEstimate, mounts }, definition, image });
  }
  return found;
}

type Facts = Omit<Database, 'service' | 'image' | 'isEstimate' | 'mounts'>;

const writableMountsOf = ({ mounts }: ServiceDefinition): Database['mounts'] =>
  mounts.flatMap(({ isReadOnly, ...mount }) => (isReadOnly ? [] : [mount]));

/** `PGTARGET` is a variable of pgautoupgrade, an image that runs pg_upgrade. */
const upgradesItself = (environment: ServiceDefinition['environment']): boolean =>
  [environment?.PGTARGET, environment?.MARIADB_AUTO_UPGRADE].some((value) => value && value !== '0');

function estimateByName({ environment }: ServiceDefinition, name: string): Facts | undefined {
  const known = databaseOfImageName(name);
  if (known === undefined) return undefined;
  const directory =
    known.product === 'PostgreSQL'
      ? environment?.PGDATA || postgresDirectoryOf(known.version)
      : MYSQL_DIRECTORY;
  return { ...known, directory: posix.resolve('/', directory), upgradesItself: upgradesItself(environment) };
}

/** Reads the versions in a container of the image. The peer itself cannot see every kind of storage. */
async function probeImage(
  site: DatabaseSite,
  definition: ServiceDefinition,
  image: ImageConfig,
  role: HelperRole,
): Promise<Facts | undefined> {
  const { engine, project, signal } = site;
  const environment = { ...parseEnvironment(image.environment), ...definition.environment };
  const mounts = writableMountsOf(definition);
  const directory = databaseDirectoryOf(
    environment,
    mounts.map(({ target }) => target),
  );
  if (directory === undefined) return undefined;
  const locations = new Map<string, DataLocation>();
  const probeMounts: HelperContainer['mounts'][number][] = [];
  for (const [index, location] of dataLocationsOf({ directory, mounts }).entries()) {
    const storage = await findStorage(site, location);
    if (storage === undefined) continue;
    probeMounts.push({ ...storage, target: `/covey-${index}`, isReadOnly: true });
    locations.set(posix.join(`/covey-${index}`, location.subpath), location);
  }
  const name = helperNameOf(project, role);
  const { stdout } = await withHelperContainer(
    engine,
    { name, project, image: image.id, mounts: probeMounts, ...definition.confinement },
    (run) => run(['sh', '-c', PROBE_SCRIPT, 'sh', ...locations.keys()], { timeoutMs: PROBE_TIMEOUT_MS }),
    signal,
  );
  const output = parseEnvironment(stdout.split('\n'));
  const server = parseServerVersion(output.server ?? '');
  if (server === undefined) return undefined;
  const location = locations.get(output.directory ?? '');
  return {
    ...server,
    directory,
    upgradesItself: upgradesItself(environment),
    libc: parseLibc(output.libc ?? ''),
    icu: /libicuuc\.so\.(\d+)/.exec(output.icu ?? '')?.[1],
    ...(location && { data: { location, ...parseData(output, server.version) } }),
  };
}

/** Returns how a container can mount a storage, or undefined if it does not exist on this node. */
async function findStorage({ engine, directoryOf, signal }: DatabaseSite, { type, source }: DataLocation) {
  const directory = type === 'volume' ? await directoryOf(source) : undefined;
  if (directory !== undefined) return { type: 'bind', source: directory } as const;
  const exists =
    type === 'bind'
      ? await engine.hasHostPath(source, { signal })
      : (await engine.localVolume(source, { signal })) !== undefined;
  return exists ? { type, source } : undefined;
}

function parseServerVersion(line: string): Pick<Database, 'product' | 'version'> | undefined {
  const [, major] = /\(PostgreSQL\) (9\.\d|\d{2})/.exec(line) ?? [];
  if (major !== undefined) return { product: 'PostgreSQL', version: major };
  const [, version] = /\sVer (\d{1,3}\.\d{1,3}\.\d{1,3})/.exec(line) ?? [];
  return version === undefined ? undefined : { product: /MariaDB/.test(line) ? 'MariaDB' : 'MySQL', version };
}

/** musl sorts by code point in every version. */
function parseLibc(line: string): string | undefined {
  if (line.startsWith('musl')) return 'musl';
  const [, version] = /^ldd .* (\d\.\d{1,3})$/.exec(line) ?? [];
  return version && `glibc ${version}`;
}

/** @param serverVersion applies to MariaDB and MySQL, whose files have no reliable version */
function parseData(output: Record<string, string>, serverVersion: string) {
  const [blocks = 0, blockBytes = 0] = (output.free ?? '').split(' ').map(Number);
  return {
    version: /^(9\.\d|\d{2})$/.exec(output.version ?? '')?.[0] ?? serverVersion,
    bytes: 1024 * (Number.parseInt(output.kilobytes ?? '', 10) || 0),
    freeBytes: blocks * blockBytes || 0,
    hasTablespaces: Boolean(output.tablespaces),
    isStandby: Boolean(output.standby),
  };
}
