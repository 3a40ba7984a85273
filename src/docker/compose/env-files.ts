import { readFile, realpath, stat } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { domainVariableOf } from '../../app/settings/domain.ts';
import type { AppSettings } from '../../app/settings/settings.ts';
import type { AppVariable } from '../../app/settings/variables.ts';
import { formatSize } from '../../lib/bytes.ts';
import { CoveyError } from '../../lib/errors.ts';
import { ignoreMissing } from '../../lib/files.ts';
import { MAX_ENV_FILE_BYTES } from '../../lib/input-rules.ts';
import type { DockerCall } from './settings/config-command.ts';
import { parseEnvText, readEnvText } from './settings/parse-env.ts';
import { type ProjectScan, scanProject } from './settings/scan.ts';

/** Reads env files on the user's machine. `env` is the environment in which docker is found. */

type ProjectSelection = Pick<AppSettings, 'path' | 'files' | 'profiles'> &
  Partial<Pick<AppSettings, 'domains'>>;
type Values = ReadonlyMap<string, string>;

/**
 * Returns the variables of a project's `.env` and of every `env_file`, as compose parses them.
 * Errors: `invalid` for an env file or a compose file, `unavailable` if compose is missing.
 */
export async function readProjectVariables(
  dir: string,
  settings: ProjectSelection,
  signal: AbortSignal | undefined,
  env: DockerCall['env'] = {},
): Promise<AppVariable[]> {
  const call = { env, signal };
  const { scan, parsed } = await scanLocally(dir, settings, call);
  for (const [index, { file, service, isRaw }] of scan.envFiles.entries()) {
    if (parsed.has(file)) continue;
    // A file may refer to the variables of `.env` and of the service's earlier files.
    const earlier = scan.envFiles.slice(0, index).filter((each) => each.service === service);
    const known = new Map([...earlier.flatMap((each) => [...(parsed.get(each.file) ?? [])]), ...scan.values]);
    parsed.set(
      file,
      await parseEnvText({ file, text: (await readEnvText(dir, file)) ?? '', isRaw }, known, call),
    );
  }
  return [...parsed].flatMap(([file, values]) => [...values].map(([name, value]) => ({ name, value, file })));
}

/**
 * Returns the existing env files of a project, including those of inactive profiles, relative to
 * `dir`. Errors: as `readProjectVariables`.
 */
export async function listEnvFiles(
  dir: string,
  settings: ProjectSelection,
  signal: AbortSignal | undefined,
  env: DockerCall['env'] = {},
): Promise<string[]> {
  const { scan } = await scanLocally(dir, settings, { env, signal });
  const files = [...new Set(scan.envFiles.map(({ file }) => file))];
  const texts = await Promise.all(files.map((file) => readEnvText(dir, file)));
  const existing = files.filter((_, index) => texts[index] !== undefined);
  // If an env file is a link, its target contains the values.
  const root = await realpath(dir);
  const targets = await Promise.all(
    existing.map(async (file) => relative(root, await realpath(join(dir, file)))),
  );
  return [...new Set([...existing, ...targets])];
}

/**
 * Returns the variables of any env file, as variables that are set by name.
 * Errors: `not-found`, `invalid`, and `unavailable` if compose is missing.
 */
export async function readEnvFile(
  path: string,
  signal: AbortSignal | undefined,
  env: DockerCall['env'] = {},
): Promise<AppVariable[]> {
  const stats = await stat(path).catch(ignoreMissing);
  if (stats === undefined || stats.isDirectory())
    throw new CoveyError('not-found', `There is no env file ${path}.`, { hint: 'Check the path.' });
  if (stats.size > MAX_ENV_FILE_BYTES) {
    const message = `The env file ${path} is larger than ${formatSize(MAX_ENV_FILE_BYTES)}.`;
    throw new CoveyError('invalid', message, { hint: 'Check the path.' });
  }
  const text = await readFile(path, { encoding: 'utf8', signal });
  const values = await parseEnvText({ file: path, text }, new Map(), { env, signal });
  return [...values].map(([name, value]) => ({ name, value, file: '' }));
}

/** Scans a project. `parsed` has the env files that the scan needed. */
async function scanLocally(
  root: string,
  settings: ProjectSelection,
  call: DockerCall,
): Promise<{ scan: ProjectScan; parsed: Map<string, Values> }> {
  const parsed = new Map<string, Values>();
  const overrides = domainVariableOf(settings.domains);
  const valuesOf = async (file: string): Promise<Values> => {
    const [projectValues = overrides] = parsed.values();
    const text = (await readEnvText(root, file)) ?? '';
    const values = parsed.get(file) ?? (await parseEnvText({ file, text }, projectValues, call));
    parsed.set(file, values);
    return values;
  };
  const scan = await scanProject({ root, settings, isTenant: false, overrides, valuesOf, call });
  return { scan, parsed };
}
