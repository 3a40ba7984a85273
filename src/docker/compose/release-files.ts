import { lstat, readFile, realpath, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { exists, hasCode, readIfThere, writeIfChanged } from '../../lib/files.ts';
import { serializeModel } from './model.ts';
import { SEALED_FILE } from './sealed.ts';

/** In the order in which compose looks for them. */
const COMPOSE_FILES = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];

/** Whichever of them is there is read besides. */
const OVERRIDES = ['compose', 'docker-compose'].flatMap((name) => [
  `${name}.override.yml`,
  `${name}.override.yaml`,
]);

/** All names of compose files that compose looks for by itself. */
export const STARTS = [...COMPOSE_FILES, ...OVERRIDES];

/** The compose file, or `.env` where that names it. Errors: `invalid` if there is none. */
export async function findComposeFile(dir: string): Promise<string> {
  for (const name of COMPOSE_FILES) if (await exists(path.join(dir, name))) return name;
  if (/^\s*(export\s+)?COMPOSE_FILE\s*=\s*\S/m.test(await readEnv(dir))) return ENV_FILE;
  throw new CoveyError('invalid', `There is no compose file in ${dir}.`, {
    hint: `Add one of these files to the root of the repository: ${COMPOSE_FILES.join(', ')}.`,
  });
}

const used = z.record(z.string(), z.unknown()).nullish();
const whole = z.looseObject({
  services: z.record(
    z.string(),
    z.looseObject({
      depends_on: z.unknown().optional(),
      networks: used,
      volumes: z.array(z.looseObject({ source: z.string().nullish() })).nullish(),
    }),
  ),
  networks: used,
  volumes: used,
});

/** These services, networks and volumes alone: compose makes all volumes of a file. */
export function partOf(config: unknown, services: readonly string[]): unknown {
  const read = whole.parse(config);
  const chosen = Object.entries(read.services).filter(([name]) => services.includes(name));
  const volumes = chosen.flatMap(([, service]) => service.volumes ?? []).map(({ source }) => source);
  const networks = chosen.flatMap(([, service]) => Object.keys(service.networks ?? {}));
  const kept = (of: z.output<typeof used>, names: readonly unknown[]) =>
    Object.fromEntries(Object.entries(of ?? {}).filter(([name]) => names.includes(name)));
  return {
    ...read,
    services: Object.fromEntries(chosen.map(([name, { depends_on: _, ...rest }]) => [name, rest])),
    networks: kept(read.networks, networks),
    volumes: kept(read.volumes, volumes),
  };
}

/** With images from registries alone: by its `pull_policy` compose may take one that is here. */
export function alwaysPulled(config: unknown): unknown {
  const read = whole.parse(config);
  const services = Object.entries(read.services).map(([name, service]) => [
    name,
    { ...service, pull_policy: 'always' },
  ]);
  return { ...read, services: Object.fromEntries(services) };
}

/** Bytes of a service.json. It is kept in the record, and Consul takes 512 KiB a value. */
const MOST_SERVICE_JSON = 32 * 1024;

/** The text of a release's `service.json`, if it has one. Errors: as `readReleaseFile`. */
export function readServiceJson(dir: string): Promise<string | undefined> {
  return readReleaseFile(dir, 'service.json', MOST_SERVICE_JSON);
}

/**
 * The text of a release's file, if it is there. The repository is not trusted: it may be a link to
 * anything. Errors: `invalid` if it leads out of the folder, is no file, or longer than `most`
 * bytes.
 */
export async function readReleaseFile(
  dir: string,
  name: string,
  most = Number.POSITIVE_INFINITY,
): Promise<string | undefined> {
  try {
    const real = await realpath(path.join(dir, name));
    if (!real.startsWith(`${await realpath(dir)}${path.sep}`))
      throw new CoveyError('invalid', `${name} links to ${real}, which is outside the repository.`, {
        hint: 'Commit the file itself.',
      });
    const found = await stat(real);
    if (!found.isFile())
      throw new CoveyError('invalid', `${name} is not a regular file.`, {
        hint: 'Replace it with a file, or remove it.',
      });
    if (found.size > most) {
      throw new CoveyError(
        'invalid',
        `${name} is too large: it has ${found.size} bytes, and the limit is ${most}.`,
        { hint: 'Shorten the file.' },
      );
    }
    return await readFile(real, 'utf8');
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return undefined;
    throw error;
  }
}

export async function filesAmong(paths: readonly string[]): Promise<Set<string>> {
  const isFolder = () => true; // Docker makes a folder where nothing is
  const found = await Promise.all(paths.map((each) => stat(each).then((one) => one.isDirectory(), isFolder)));
  return new Set(paths.filter((_, index) => !found[index]));
}

/**
 * The marker above the lines that covey adds to `.env`. Do not reword it: peers of every version
 * find and remove those lines by this exact text.
 */
const OWN = '# Below: what docker compose by hand needs. Written by covey.';

/** That line and the two below it. */
const OWN_LINES = new RegExp(`(?<![^\\n])${OWN.replaceAll('.', '[.]')}(?:\\n[^\\n]*){0,2}(?:\\n|$)`, 'g');

/** JSON is YAML too, and quotes what YAML would read as something else. */
const SEALED_HEAD = `# covey generated this file during the deploy. It replaces the repository's compose files.
# Images are pinned by ID, so nothing is pulled or built.
# To change the app, change the repository and deploy again.
`;

/** What version 0.1.0 added, without a line above it; and the file that its last line names. */
const OLDER =
  /^CONTAINER='\$CONTAINER'$\n(?:^COMPOSE_PROJECT_NAME=.*$\n?)?|^COMPOSE_FILE=.*\/covey\.logging\.yml$\n?/gm;
const OLDER_FILE = 'covey.logging.yml';

export const ENV_FILE = '.env';

/** Has everybody start a release as `config` says. Errors: as `writeOwnLines`. */
export async function writeSealed(dir: string, project: string, config: unknown): Promise<void> {
  const text = `${SEALED_HEAD}${serializeModel(config, 2)}\n`;
  await writeIfChanged(path.join(dir, SEALED_FILE), text, { sync: true });
  await writeOwnLines(dir, project);
}

/** What `writeSealed` wrote; undefined where there is none, or somebody changed it to no JSON. */
export async function readSealed(dir: string): Promise<unknown> {
  const text = await readIfThere(path.join(dir, SEALED_FILE));
  try {
    return text && JSON.parse(text.replace(/^#.*\n/gm, ''));
  } catch {
    return undefined;
  }
}

/**
 * Makes `docker compose` by hand mean this project and its sealed file. Containers with `env_file:
 * .env` get none of these lines: the sealed file has their variables. Errors: `invalid` if `.env`
 * is a link out of the folder, or no file.
 */
export async function writeOwnLines(dir: string, project: string): Promise<void> {
  const own = [OWN, `COMPOSE_PROJECT_NAME=${project}`, `COMPOSE_FILE=${path.join(dir, SEALED_FILE)}`];
  const text = withoutOwnLines(await readEnv(dir));
  const separator = text === '' || text.endsWith('\n') ? '' : '\n';
  await writeIfChanged(path.join(dir, ENV_FILE), `${text}${separator}${own.join('\n')}\n`, { sync: true });
}

/**
 * Removes covey's lines and files, but leaves an empty `.env` where the repository has none: apps
 * that keep theirs out of git often have `env_file: .env`. Errors: as `writeOwnLines`.
 */
export async function dropOwnLines(dir: string): Promise<void> {
  const text = await readEnv(dir);
  const before = withoutOwnLines(text);
  if (before !== text || text === '') await writeIfChanged(path.join(dir, ENV_FILE), before);
  for (const file of [SEALED_FILE, OLDER_FILE]) await rm(path.join(dir, file), { force: true });
}

/**
 * Removes what covey wrote into a release's folder. What is no plain file any more is somebody
 * else's and stays, as does an `.env` with other lines.
 */
export async function removeOwnFiles(dir: string): Promise<void> {
  for (const name of [SEALED_FILE, OLDER_FILE, ENV_FILE]) {
    const file = path.join(dir, name);
    const found = await lstat(file).catch((thrown) => {
      if (!hasCode(thrown, 'ENOENT')) throw thrown;
    });
    if (!found?.isFile()) continue;
    const text = name === ENV_FILE ? withoutOwnLines(await readFile(file, 'utf8')) : '';
    if (text === '') await rm(file);
    else await writeIfChanged(file, text);
  }
}

/**
 * All of them, also where somebody else has written such lines: to take them away again changes
 * nothing, so a tenant's release is judged by the very `.env` that compose reads later.
 */
const withoutOwnLines = (text: string): string => text.replace(OWN_LINES, '').replace(OLDER, '');

/** The text of a folder's `.env`; empty where there is none. Errors: as `readReleaseFile`. */
async function readEnv(dir: string): Promise<string> {
  return (await readReleaseFile(dir, ENV_FILE)) ?? '';
}

/** Whether a release is sealed: its folder says what is started, whatever images are called. */
export function isSealed(dir: string): Promise<boolean> {
  return exists(path.join(dir, SEALED_FILE));
}
