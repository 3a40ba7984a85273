// Changes to a template's service that both formats need.
import { isJsonObject, type JsonObject } from '../../lib/json.ts';
import { CLASSIC_DIRECTORY, POSTGRES_HOME, postgresDirectoryOf } from '../databases/locations.ts';
import { environmentOf, itemsOf, parseMount, splitAtColons } from './compose-document.ts';
import { defaultOf } from './expressions.ts';

function imageOf({ image = '' }: JsonObject): { repository: string; tag: string } {
  const [name = ''] = defaultOf(String(image)).split('@');
  const [repository = '', tag = 'latest'] = name.replace(/^[^/]*[.:][^/]*\/(library\/)?/, '').split(':');
  return { repository, tag };
}

/** Returns the name of a service's image, without its registry and its tag. */
export const repositoryOf = (service: JsonObject): string => imageOf(service).repository;

/** Adds the default network to a service that names other networks. */
export function joinDefaultNetwork(service: JsonObject): void {
  const { networks } = service;
  if (Array.isArray(networks)) service.networks = [...new Set([...networks, 'default'])];
  else if (isJsonObject(networks)) service.networks = { default: null, ...networks };
}

/** The official image, and the images that add an extension to it. */
const POSTGRES_IMAGE = /^(postgres|postgis\/postgis|pgvector\/pgvector)$/;

/**
 * From version 18 on, PostgreSQL's image refuses to start with a mount at its former data directory.
 * A tag without a version may be older on a node, or may have been when the app was installed. It keeps
 * its mount, and `PGDATA` points every version to it. For a known version the mount moves instead, because
 * early images of 18 have a link at that path, and covey's conversion leaves their data in a subdirectory.
 */
export function repairPostgresMount(service: JsonObject): void {
  const { repository, tag } = imageOf(service);
  const environment = environmentOf(service);
  if (!POSTGRES_IMAGE.test(repository) || 'PGDATA' in environment) return;
  const mounts = itemsOf(service.volumes);
  const isAt = (path: string) => (item: unknown) => parseMount(item).target.replace(/\/$/, '') === path;
  const index = mounts.findIndex(isAt(CLASSIC_DIRECTORY));
  if (index === -1 || mounts.some(isAt(POSTGRES_HOME))) return;
  const [, major] = /^(?:(?:[\d.]+-)?pg)?(\d+)/.exec(tag) ?? [];
  if (major === undefined) service.environment = { ...environment, PGDATA: CLASSIC_DIRECTORY };
  else if (postgresDirectoryOf(major) !== CLASSIC_DIRECTORY)
    service.volumes = mounts.with(index, withMountTarget(mounts[index], POSTGRES_HOME));
}

function withMountTarget(item: unknown, target: string): unknown {
  if (isJsonObject(item)) return { ...item, target };
  const fields = splitAtColons(String(item));
  return fields.with(Math.min(1, fields.length - 1), target).join(':');
}
