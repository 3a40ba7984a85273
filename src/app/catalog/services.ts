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
const NEWEST_TAG = /^(latest|alpine[\d.]*|bookworm|trixie)$/;

/** From version 18 on, PostgreSQL's image refuses to start with a mount at its former data directory. */
export function repairPostgresMount(service: JsonObject): void {
  const { repository, tag } = imageOf(service);
  const [, major] = /^(?:(?:[\d.]+-)?pg)?(\d+)/.exec(tag) ?? [];
  const isVersioned =
    major === undefined ? NEWEST_TAG.test(tag) : postgresDirectoryOf(major) !== CLASSIC_DIRECTORY;
  if (!POSTGRES_IMAGE.test(repository) || !isVersioned || 'PGDATA' in environmentOf(service)) return;
  const mounts = itemsOf(service.volumes);
  const isAt = (path: string) => (item: unknown) => parseMount(item).target.replace(/\/$/, '') === path;
  const index = mounts.findIndex(isAt(CLASSIC_DIRECTORY));
  if (index === -1 || mounts.some(isAt(POSTGRES_HOME))) return;
  service.volumes = mounts.with(index, withMountTarget(mounts[index], POSTGRES_HOME));
}

function withMountTarget(item: unknown, target: string): unknown {
  if (isJsonObject(item)) return { ...item, target };
  const fields = splitAtColons(String(item));
  return fields.with(Math.min(1, fields.length - 1), target).join(':');
}
