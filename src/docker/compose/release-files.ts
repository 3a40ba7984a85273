import { lstat, readFile, realpath, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { z } from 'zod';
import { type ProjectModel, storedModelSchema } from '../../app/compose/model.ts';
import { CoveyError } from '../../lib/errors.ts';
import {
  hasCode,
  ifExists,
  ignoreMissing,
  pathExists,
  readIfExists,
  writeIfChanged,
} from '../../lib/files.ts';
import { COMPOSE_FILES } from '../../lib/input-rules.ts';
import { readJson } from '../../lib/json.ts';
import { serializeModel } from './model.ts';
import { PINNED_FILE } from './pinned.ts';
import { readReleaseModel } from './release-settings.ts';

/** Compose also reads whichever of these files exists. */
export const COMPOSE_OVERRIDE_FILES = ['compose', 'docker-compose'].flatMap((name) => [
  `${name}.override.yml`,
  `${name}.override.yaml`,
]);

/** All file names that compose loads automatically. */
export const DEFAULT_COMPOSE_FILES = [...COMPOSE_FILES, ...COMPOSE_OVERRIDE_FILES];

/**
 * Returns the name of the compose file, or `.env` if that sets `COMPOSE_FILE`.
 * Errors: `invalid` if there is no compose file.
 */
export async function findComposeFile(dir: string): Promise<string> {
  for (const name of COMPOSE_FILES) if (await pathExists(path.join(dir, name))) return name;
  if (/^\s*(export\s+)?COMPOSE_FILE\s*=\s*\S/m.test(await readEnv(dir))) return ENV_FILE;
  throw new CoveyError('invalid', `There is no compose file in ${dir}.`, {
    hint: `Add one of these files to the root of the repository: ${COMPOSE_FILES.join(', ')}.`,
  });
}

/**
 * Returns the model with only these services and the networks and volumes that they use. Compose
 * would otherwise create all volumes in the file.
 */
export function selectServices(model: ProjectModel, services: readonly string[]): ProjectModel {
  const selected = Object.entries(model.services).filter(([name]) => services.includes(name));
  const volumes = selected.flatMap(([, service]) => service.volumes ?? []).map(({ source }) => source);
  const networks = selected.flatMap(([, service]) => Object.keys(service.networks ?? {}));
  const pick = <T>(declared: Record<string, T> | null | undefined, names: readonly unknown[]) =>
    Object.fromEntries(Object.entries(declared ?? {}).filter(([name]) => names.includes(name)));
  return {
    ...model,
    services: Object.fromEntries(selected.map(([name, { depends_on: _, ...rest }]) => [name, rest])),
    networks: pick(model.networks, networks),
    volumes: pick(model.volumes, volumes),
  };
}

/**
 * Sets `pull_policy: always` on all services. Other policies let compose use a local image.
 * @param digests image name -> the digest to add to it
 */
export function withPullAlways(
  model: ProjectModel,
  digests: Readonly<Record<string, string>> = {},
): ProjectModel {
  const services = Object.entries(model.services).map(([name, service]) => {
    const image = String(service.image);
    const pinned = Object.hasOwn(digests, image) && { image: `${image}@${digests[image]}` };
    return [name, { ...service, ...pinned, pull_policy: 'always' }];
  });
  return { ...model, services: Object.fromEntries(services) };
}

/** `service.json` is stored in the record, and Consul limits a value to 512 KiB. */
const MAX_SERVICE_JSON_BYTES = 32 * 1024;

/** Returns the text of a release's `service.json`, if any. Errors: as `readReleaseFile`. */
export function readServiceJson(dir: string): Promise<string | undefined> {
  return readReleaseFile(dir, 'service.json', MAX_SERVICE_JSON_BYTES);
}

/**
 * Returns the text of a file in a release, or undefined if it does not exist. The repository is not
 * trusted, so the file may be a link to anything.
 * Errors: `invalid` if the path leads out of the directory, is not a regular file, or is larger
 * than `maxBytes`.
 */
export async function readReleaseFile(
  dir: string,
  name: string,
  maxBytes = Number.POSITIVE_INFINITY,
): Promise<string | undefined> {
  try {
    const real = await realpath(path.join(dir, name));
    if (!real.startsWith(`${await realpath(dir)}${path.sep}`))
      throw new CoveyError('invalid', `${name} links to ${real}, which is outside the repository.`, {
        hint: 'Commit the file itself.',
      });
    const stats = await stat(real);
    if (!stats.isFile())
      throw new CoveyError('invalid', `${name} is not a regular file.`, {
        hint: 'Replace it with a file, or remove it.',
      });
    if (stats.size > maxBytes) {
      throw new CoveyError(
        'invalid',
        `${name} is too large: it has ${stats.size} bytes, and the limit is ${maxBytes}.`,
        { hint: 'Shorten the file.' },
      );
    }
    return await readFile(real, 'utf8');
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return undefined;
    throw error;
  }
}

export async function findFilePaths(paths: readonly string[]): Promise<Set<string>> {
  const assumeDirectory = () => true; // Docker creates a directory for a missing path.
  const isDirectory = await Promise.all(
    paths.map((each) => stat(each).then((stats) => stats.isDirectory(), assumeDirectory)),
  );
  return new Set(paths.filter((_, index) => !isDirectory[index]));
}

/**
 * The marker above the lines that covey adds to `.env`. Do not reword it: peers of every version
 * find and remove those lines by this exact text.
 */
const MARKER = '# Below: what docker compose by hand needs. Written by covey.';

/** Matches the marker and the two lines below it. */
const COVEY_LINES = new RegExp(
  `(?<![^\\n])${MARKER.replaceAll('.', '[.]')}(?:\\n[^\\n]*){0,2}(?:\\n|$)`,
  'g',
);

/**
 * The header of the pinned file. The body is JSON, which is valid YAML and quotes the values that
 * YAML would misinterpret.
 */
const PINNED_FILE_HEADER = `# covey generated this file during the deploy. It replaces the repository's compose files.
# Images are pinned by ID, so nothing is pulled or built.
# To change the app, change the repository and deploy again.
`;

/** The lines that version 0.1.0 added without a marker, and the file that the last one names. */
const LEGACY_LINES =
  /^CONTAINER='\$CONTAINER'$\n(?:^COMPOSE_PROJECT_NAME=.*$\n?)?|^COMPOSE_FILE=.*\/covey\.logging\.yml$\n?/gm;
const LEGACY_FILE = 'covey.logging.yml';

export const ENV_FILE = '.env';

/**
 * A link to the complete model in memory, for a release whose pinned file conceals values. A manual
 * `docker compose` reads it, and fails while the target is missing.
 */
export const VALUES_LINK = 'covey.values.yml';

/**
 * Writes the pinned compose file, which both covey and a manual `docker compose` then use.
 * Errors: as `writeCoveyEnvLines`.
 */
export async function writePinnedModel(dir: string, project: string, config: ProjectModel): Promise<void> {
  const text = `${PINNED_FILE_HEADER}${serializeModel(config, 2)}\n`;
  await writeIfChanged(path.join(dir, PINNED_FILE), text, { sync: true });
  await writeCoveyEnvLines(dir, project);
}

/**
 * Returns the model that `writePinnedModel` wrote. Returns undefined if the file is missing, or was
 * edited and is no longer a project in JSON.
 */
export async function readPinnedModel(dir: string): Promise<ProjectModel | undefined> {
  const text = (await readIfExists(path.join(dir, PINNED_FILE))) ?? '';
  return readJson(text.replace(/^#.*\n/gm, ''), storedModelSchema);
}

/** Like `readPinnedModel`, for a release that must be pinned. Errors: `invalid`. */
export async function requirePinnedModel(dir: string): Promise<ProjectModel> {
  const model = await readPinnedModel(dir);
  if (model) return model;
  throw new CoveyError('invalid', `Cannot read ${PINNED_FILE} in ${dir}: it is missing or was edited.`, {
    hint: 'Deploy the app again.',
  });
}

/**
 * Adds lines to `.env` that point a manual `docker compose` at this project and its pinned file.
 * Containers with `env_file: .env` do not get these lines, because the pinned file already contains
 * their variables.
 * Errors: `invalid` if `.env` links out of the directory or is not a regular file.
 */
export async function writeCoveyEnvLines(dir: string, project: string): Promise<void> {
  const hasLink = (await readReleaseModel(dir)).adaptsProject && (await isLink(path.join(dir, VALUES_LINK)));
  const file = path.join(dir, hasLink ? VALUES_LINK : PINNED_FILE);
  const lines = [MARKER, `COMPOSE_PROJECT_NAME=${project}`, `COMPOSE_FILE=${file}`];
  const text = withoutCoveyLines(await readEnv(dir));
  const separator = text === '' || text.endsWith('\n') ? '' : '\n';
  await writeIfChanged(path.join(dir, ENV_FILE), `${text}${separator}${lines.join('\n')}\n`, { sync: true });
}

/**
 * Removes the pinned file and covey's lines in `.env`. Leaves an empty `.env` if the repository has
 * none, because apps that do not commit theirs often have `env_file: .env`.
 * Errors: as `writeCoveyEnvLines`.
 */
export async function unpinRelease(dir: string): Promise<void> {
  const text = await readEnv(dir);
  const original = withoutCoveyLines(text);
  if (original !== text || text === '') await writeIfChanged(path.join(dir, ENV_FILE), original);
  await removeMountPoints(dir);
  for (const file of [PINNED_FILE, LEGACY_FILE]) await rm(path.join(dir, file), { force: true });
  await removeValuesLink(dir);
}

const isLink = async (file: string): Promise<boolean> =>
  (await lstat(file).catch(ignoreMissing))?.isSymbolicLink() ?? false;

async function removeValuesLink(dir: string): Promise<void> {
  if (await isLink(path.join(dir, VALUES_LINK))) await rm(path.join(dir, VALUES_LINK));
}

/** Removes the empty files on which stored env files were mounted. */
async function removeMountPoints(dir: string): Promise<void> {
  if (!(await lstat(path.join(dir, PINNED_FILE)).catch(ignoreMissing))?.isFile()) return;
  const { [MOUNT_POINTS_KEY]: files } = mountPointsSchema.safeParse(await readPinnedModel(dir)).data ?? {};
  for (const file of files ?? []) {
    const full = path.join(await realpath(dir), file);
    // The app may have replaced a part of the path with a link.
    if ((await realpath(full).catch(ignoreMissing)) !== full || file.split('/').includes('..')) continue;
    const stats = await stat(full);
    if (stats.isFile() && stats.size === 0) await rm(full);
  }
}

/** The key in a pinned file that lists the empty files that pinning created. */
export const MOUNT_POINTS_KEY = 'x-covey-mount-points';
const mountPointsSchema = z.object({ [MOUNT_POINTS_KEY]: z.array(z.string()).optional() });

/**
 * Removes everything that covey wrote into a release directory. A path that is no longer a regular
 * file is not covey's and stays, as does an `.env` with other lines.
 */
export async function removeCoveyFiles(dir: string): Promise<void> {
  await removeValuesLink(dir);
  await removeMountPoints(dir);
  for (const name of [PINNED_FILE, LEGACY_FILE, ENV_FILE]) {
    const file = path.join(dir, name);
    const stats = await ifExists(lstat(file));
    if (!stats?.isFile()) continue;
    const text = name === ENV_FILE ? withoutCoveyLines(await readFile(file, 'utf8')) : '';
    if (text === '') await rm(file);
    else await writeIfChanged(file, text);
  }
}

/**
 * Removes all such lines, even those that covey did not write. Removing them again then changes
 * nothing, so a tenant's release is validated with exactly the `.env` that compose reads later.
 */
export const withoutCoveyLines = (text: string): string =>
  text.replace(COVEY_LINES, '').replace(LEGACY_LINES, '');

/**
 * Returns the text of `.env`, or an empty string if it is missing. Errors: as `readReleaseFile`.
 */
async function readEnv(dir: string): Promise<string> {
  return (await readReleaseFile(dir, ENV_FILE)) ?? '';
}

/** Returns a text that changes whenever covey writes the release's `.env`. */
export async function envFileStamp(dir: string): Promise<string> {
  const stats = await lstat(path.join(dir, ENV_FILE)).catch(ignoreMissing);
  return stats ? `${stats.ino} ${stats.size} ${stats.mtimeMs}` : '';
}

/** Whether a release is pinned, so that moving an image tag cannot change what it starts. */
export function isPinnedRelease(dir: string): Promise<boolean> {
  return pathExists(path.join(dir, PINNED_FILE));
}
