import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { z } from 'zod';
import type { ProjectModel } from './compose/model.ts';
import { resemblesCoveyDriver } from './definition/compose.ts';

/** A volume that an app writes to, and whose data is in a place that other apps can name too. */
export const outsideStorageSchema = z.looseObject({
  /** The volume's key in the compose file. */
  key: z.string(),
  /**
   * `nfs://SERVER/PATH`, `smb://SERVER/SHARE/PATH`, a path on the node, `volume:NAME` for an external
   * volume, or `DRIVER:DIGEST`. It contains no credentials.
   */
  location: z.string(),
});
export type OutsideStorage = z.output<typeof outsideStorageSchema>;

type DeclaredVolume = NonNullable<NonNullable<ProjectModel['volumes']>[string]>;
type DriverOptions = Readonly<Record<string, string>>;

export const externalVolumeLocation = (name: string): string => `volume:${name}`;

/** Returns the storage behind the volumes that a service can write to. */
export function findOutsideStorage({ services, volumes }: ProjectModel): OutsideStorage[] {
  const mounts = Object.values(services).flatMap((service) => service.volumes ?? []);
  return Object.entries(volumes ?? {}).flatMap(([key, volume]) => {
    const isWritten = mounts.some(
      (mount) => mount.type === 'volume' && mount.source === key && !mount.read_only,
    );
    const location = isWritten && volume ? locationOf(key, volume) : undefined;
    return location === undefined ? [] : [{ key, location }];
  });
}

/** Whether two locations are the same, or one is a directory in the other. */
export const locationsOverlap = (one: string, other: string): boolean =>
  `${one}/`.startsWith(`${other}/`) || `${other}/`.startsWith(`${one}/`);

/** Returns undefined if only the volume's name identifies its data. */
function locationOf(key: string, volume: DeclaredVolume): string | undefined {
  if (volume.external) return externalVolumeLocation(volume.name ?? key);
  const driver = volume.driver ?? 'local';
  const options = Object.fromEntries(
    Object.entries(volume.driver_opts ?? {}).map(([name, value]) => [name, `${value}`]),
  );
  if (driver === 'local') return mountLocationOf(options);
  return resemblesCoveyDriver(driver) ? undefined : pluginLocationOf(driver, options);
}

const normalized = (path: string): string => posix.resolve('/', path).replace(/\/$/, '');

/** Returns one spelling for a host name or an IP address. */
function serverNameOf(host: string): string {
  const bare = host.toLowerCase().replace(/^\[|[\].]$/g, '');
  return URL.canParse(`nfs://[${bare}]`) ? new URL(`nfs://[${bare}]`).hostname.slice(1, -1) : bare;
}

/** The options of the `local` driver are the arguments of mount(2). */
function mountLocationOf({ type = '', o: flags = '', device = '' }: DriverOptions): string | undefined {
  if (device === '' || ['tmpfs', 'ramfs'].includes(type)) return undefined;
  const address = /(?:^|,)(?:addr|ip)=([^,]+)/.exec(flags)?.[1];
  if (/^(cifs|smb3?)$/.test(type)) {
    // Docker decodes the device like a URL.
    const [server = '', ...share] = device
      .replace(/%[0-7][0-9a-f]/gi, decodeURIComponent)
      .split(/[\\/]+/)
      .filter((part) => part !== '');
    return `smb://${serverNameOf(address ?? server.replace(/.*@/, ''))}${normalized(share.join('/'))}`.toLowerCase();
  }
  const [, host = '', path = device] = /^(.*?):(\/.*|[^:]*)$/.exec(device) ?? [];
  if (/^nfs4?$/.test(type)) return `nfs://${serverNameOf(address ?? host)}${normalized(path)}`;
  if (type === 'overlay') return /(?:^|,)upperdir=([^,]+)/.exec(flags)?.[1];
  if (device.startsWith('/')) return normalized(device);
  // Some file systems accept credentials in the device.
  return `${type}:${digestOf([address, device])}`;
}

const LOCATION_OPTION =
  /bucket|container|device|dir|endpoint|export|host|mountpoint|path|prefix|remote|server|share|sshcmd|url|vol(ume)?[-_]?(name|id)?$/i;
const CREDENTIAL_OPTION = /pass|secret|key|token|credential|identity|user/i;

/** Options such as `size` describe a new volume, and do not select existing data. */
function pluginLocationOf(driver: string, options: DriverOptions): string | undefined {
  const locating = Object.entries(options)
    .filter(([name]) => !CREDENTIAL_OPTION.test(name))
    .filter(([name, value]) => value !== '' && (LOCATION_OPTION.test(name) || value.includes('/')))
    .map(([name, value]) => `${name}=${value.replace(/(?<=.)\/$/, '')}`);
  if (locating.length === 0) return undefined;
  return `${driver.replace(/:[^/]*$/, '')}:${digestOf(locating.sort())}`;
}

const digestOf = (value: unknown): string =>
  createHash('sha256').update(JSON.stringify(value)).digest('hex').slice(0, 12);
