// The references `${NAME}` in a cluster file, and the env file that has their values.
import { isUtf8 } from 'node:buffer';
import { readFile } from 'node:fs/promises';
import { parseEnv } from 'node:util';
import { loadFullEnvironment } from '../../config/cli-environment.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { ValuePath } from './schema.ts';

/** `$${` stands for a literal `${`. */
export const REFERENCE = /\$(\$)\{|\$\{([A-Za-z_]\w*)\}/g;

export const escapeReferences = (text: string): string => text.replaceAll('${', () => '$${');

/** A value that an env file cannot quote is stored under the name with this suffix. */
const BASE64_SUFFIX = '_BASE64';

export type LookUp = (name: string) => Buffer | undefined;

/** Returns the values of references. As in Compose, the environment overrides the file. Errors: `not-found`. */
export async function loadReferenceValues(envFile: string | undefined): Promise<LookUp> {
  const text =
    envFile &&
    (await readFile(envFile, 'utf8').catch((cause) => {
      throw new CoveyError('not-found', `Cannot read the env file: ${asCoveyError(cause).message}`, {
        cause,
      });
    }));
  const values = new Map(Object.entries({ ...parseEnv(text ?? ''), ...loadFullEnvironment() }));
  return (name) => {
    const [plain, encoded] = [values.get(name), values.get(`${name}${BASE64_SUFFIX}`)];
    if (plain !== undefined) return Buffer.from(plain);
    return encoded === undefined ? undefined : Buffer.from(encoded, 'base64');
  };
}

/** These keys add nothing to the name of a reference. */
const UNNAMED_KEYS = ['variables', 'env-files', '.env'];

/** Returns an unused name for the secret at a path, such as SHOP_DB_PASSWORD. */
export function referenceNameOf([section, ...keys]: ValuePath, used: ReadonlyMap<string, unknown>): string {
  const words =
    section === 'apps'
      ? keys.filter((key, at) => at === 0 || !UNNAMED_KEYS.includes(`${key}`))
      : [section, ...keys];
  const base = words
    .join('_')
    .toUpperCase()
    .replace(/[\W_]+/g, '_')
    .replace(/^(?=\d|COVEY_)/, 'APP_');
  let name = base;
  for (let count = 2; used.has(name); count += 1) name = `${base}_${count}`;
  return name;
}

export function formatEnvLine(name: string, value: Buffer): string {
  const quoted = `${name}='${value}'`;
  const isExact = isUtf8(value) && !/['\0]/.test(`${value}`) && parseEnv(quoted)[name] === `${value}`;
  return isExact ? quoted : `${name}${BASE64_SUFFIX}=${value.toString('base64')}`;
}
