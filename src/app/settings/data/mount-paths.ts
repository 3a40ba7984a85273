import { createHash } from 'node:crypto';
import { posix } from 'node:path';

/** Whether a path setting names a path on the node, as opposed to one relative to the project. */
export const isHostPath = (path: string): boolean => /^[/~]/.test(path);

/** Whether a path setting names a file or a directory, as opposed to a volume. */
export const isFilesystemPath = (path: string): boolean => /^([/~]|\.\.?(\/|$))/.test(path);

/** Returns the canonical spelling of a path: `data`, `./data/` and `./a/../data` become `./data`. */
export function normalizeMountPath(path: string): string {
  const normal = posix.normalize(path).replace(/(.)\/$/, '$1');
  return isFilesystemPath(normal) ? normal : `./${normal}`;
}

/** Returns the path of `child` within `parent`, or undefined unless it is strictly inside. */
export function subpathOf(parent: string, child: string): string | undefined {
  const prefix = parent === '/' ? parent : `${parent}/`;
  const rest = child.startsWith(prefix) ? child.slice(prefix.length) : '';
  return rest === '' || rest.split('/')[0] === '..' ? undefined : rest;
}

/** Whether two paths are equal, or one is inside the other. */
export const arePathsNested = (one: string, other: string): boolean =>
  one === other || subpathOf(one, other) !== undefined || subpathOf(other, one) !== undefined;

/** Returns `SERVICE:/PATH`, which names a mount in settings and summaries. */
export const serviceMountName = (service: string, target: string): string =>
  `${service}:${normalizeMountPath(posix.join('/', target))}`;

/** Returns the service and the target in `SERVICE:/PATH`, or undefined for any other text. */
export function parseServiceMount(name: string): { service: string; target: string } | undefined {
  const [, service, target] = /^([A-Za-z0-9][\w.-]*):(\/.*)$/s.exec(name) ?? [];
  return service === undefined || target === undefined ? undefined : { service, target };
}

/** Returns the name of a Compose config in settings and summaries. */
export const configPathOf = (key: string): string => `configs.${key}`;

const MAX_SLUG_CHARS = 40;

/**
 * Returns the key of the volume that stores a path, such as `data-5d41a2`. It depends on nothing but
 * the path, so no later change to the compose file renames it. Stored data relies on this function.
 */
export function generatedVolumeKey(path: string): string {
  const slug = path
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, '-')
    .slice(-MAX_SLUG_CHARS)
    .replace(/^-|-$/g, '');
  return `${slug || 'path'}-${createHash('sha256').update(path).digest('hex').slice(0, 6)}`;
}

/** Whether a path is a directory or is inside it. Every relative path is inside `.`. */
export const isWithinPath = (path: string, directory: string): boolean =>
  directory === '.' || path === directory || path.startsWith(`${directory}/`);
