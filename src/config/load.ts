import { readFileSync } from 'node:fs';
import { hostname, networkInterfaces } from 'node:os';
import { load } from 'js-yaml';
import { z } from 'zod';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { isJsonObject, type JsonObject } from '../lib/json.ts';
import { type Config, configSchema } from './schema.ts';

const defaultPath = '/etc/covey/covey.yml';

const SETTINGS_HINT = 'Correct the settings and restart the peer. See docs/reference/settings.md.';

/** The inputs of `loadConfig`. Each one defaults to the real environment, file system or host. */
export interface ConfigSources {
  env?: Record<string, string | undefined>;
  /** Returns the text of a file, or undefined if the file does not exist. */
  readFile?: (path: string) => string | undefined;
  hostname?: string;
  interfaces?: Record<
    string,
    { address: string; internal: boolean; family: string; cidr?: string | null }[] | undefined
  >;
}

/** A node's own settings. */
export interface NodeConfig {
  config: Config;
  /** The file or the environment variable of each key that is set explicitly. */
  origins: ReadonlyMap<string, string>;
}

/**
 * Loads the peer's settings. The file (`/etc/covey/covey.yml` or `COVEY_CONFIG`) overrides the
 * defaults, and the environment overrides the file. The variable for `driver.pluginDir` is
 * `COVEY_DRIVER_PLUGIN_DIR`.
 * @throws CoveyError `invalid`, listing the key, the source and the expected value of each error
 */
export function loadNodeConfig(sources: ConfigSources = {}): NodeConfig {
  const { env = process.env, readFile = readIfExists } = sources;
  const file = env.COVEY_CONFIG ?? defaultPath;
  const values = readConfigFile(file, readFile, env.COVEY_CONFIG !== undefined);
  const origins = new Map<string, string>();
  for (const { key } of peerSettings)
    if (valueAt(values, key) !== undefined) origins.set(key.join('.'), file);
  const problems: string[] = [];
  for (const [variable, value] of Object.entries(env)) {
    const key = variables.get(variable);
    if (key !== undefined && value !== undefined && value !== '') {
      // BTRFSDRIVER is the old name of COVEY_DRIVER_NAME, which takes precedence.
      if (variable === 'BTRFSDRIVER' && env.COVEY_DRIVER_NAME) continue;
      assign(values, key, value);
      origins.set(key.join('.'), variable);
    } else if (key === undefined && variable.startsWith('COVEY_') && !otherVariables.has(variable)) {
      problems.push(`${variable} from the environment is not a known setting`);
    }
  }
  if (values.node === undefined) values.node = sources.hostname ?? hostname();

  const parsed = configSchema.safeParse(values);
  for (const issue of parsed.error?.issues ?? []) {
    const key = issue.path.join('.');
    if (issue.code === 'unrecognized_keys') {
      for (const unknown of issue.keys) {
        problems.push(`${[...issue.path, unknown].join('.')} from ${file} is not a known setting`);
      }
    } else {
      const origin = origins.get(key) ?? origins.get(String(issue.path[0])) ?? file;
      const actual = SECRET_KEYS.test(key) ? '' : `, got ${JSON.stringify(valueAt(values, issue.path))}`;
      problems.push(`${key || 'the configuration'} from ${origin}: expected ${issue.message}${actual}`);
    }
  }
  let interfaceAddress: string | undefined;
  if (parsed.data?.interface !== undefined && parsed.data.address === undefined) {
    interfaceAddress = addressOf(parsed.data.interface, sources.interfaces ?? networkInterfaces());
    if (interfaceAddress === undefined) {
      const origin = origins.get('interface') ?? file;
      problems.push(
        `interface from ${origin}: expected a network interface that has an IP address, got "${parsed.data.interface}"`,
      );
    }
  }
  if (parsed.data === undefined || problems.length > 0) {
    throw new CoveyError('invalid', ['The configuration is invalid:', ...problems].join('\n  '), {
      hint: SETTINGS_HINT,
    });
  }
  const { data } = parsed;
  if (data.insecure) data.tls.enabled = false;
  if (interfaceAddress !== undefined) data.address = interfaceAddress;
  return { config: deepFreeze(data), origins };
}

/** Keys whose values never appear in an error. The URL of a webhook can contain a secret too. */
const SECRET_KEYS = /^(consul\.token|login(\.secret)?|webhooks(\..*)?)$/;

/** `COVEY_` variables that are valid but are not peer settings. Most of them belong to the CLI. */
const otherVariables = new Set(['COVEY_CONFIG', 'COVEY_CLUSTER', 'COVEY_PEERS', 'COVEY_TLS_DIR']);

interface Setting {
  readonly key: string[];
  readonly variable: string;
  readonly value: unknown;
}

export const peerSettings = flattenSettings(configSchema, []);

const variables = new Map<string, string[]>([
  ...peerSettings.map(({ variable, key }) => [variable, key] as const),
  ['BTRFSDRIVER', ['driver', 'name']],
]);

function flattenSettings(shape: { shape: object }, prefix: string[]): Setting[] {
  return Object.entries(shape.shape).flatMap(([name, value]): Setting[] => {
    const inner: unknown = value instanceof z.ZodPrefault ? value.unwrap() : value;
    const key = [...prefix, name];
    if (inner instanceof z.ZodObject) return flattenSettings(inner, key);
    const words = key.map((word) => word.replace(/[A-Z]/g, (letter) => `_${letter}`).toUpperCase());
    return [{ key, variable: `COVEY_${words.join('_')}`, value }];
  });
}

/**
 * Returns the first usable address of an interface, preferring IPv4. Link-local addresses are
 * skipped because they need a zone, which is specific to the machine.
 */
function addressOf(name: string, interfaces: NonNullable<ConfigSources['interfaces']>): string | undefined {
  const addresses = (interfaces[name] ?? []).filter((entry) => !entry.address.startsWith('fe80:'));
  // The kernel lists the newest IPv6 address first, and that may be the floating IP.
  const ipv6 = addresses.find((entry) => !entry.cidr?.endsWith('/128')) ?? addresses[0];
  return (addresses.find((entry) => entry.family === 'IPv4') ?? ipv6)?.address;
}

function deepFreeze<T extends object>(value: T): T {
  for (const inner of Object.values(value))
    if (typeof inner === 'object' && inner !== null) deepFreeze(inner);
  return Object.freeze(value);
}

/**
 * Returns the values in the configuration file, or no values if an optional file is missing.
 * Errors: `invalid`.
 */
function readConfigFile(
  file: string,
  readFile: (path: string) => string | undefined,
  required: boolean,
): JsonObject {
  const content = readFile(file);
  if (content === undefined) {
    if (!required) return {};
    throw new CoveyError('invalid', `The configuration file ${file} does not exist.`, {
      hint: 'Create the file, or correct the path in `COVEY_CONFIG`.',
    });
  }
  let parsed: unknown;
  try {
    parsed = content.trim() === '' ? {} : load(content, { filename: file });
  } catch (cause) {
    throw new CoveyError(
      'invalid',
      `The configuration file ${file} is not valid YAML: ${asCoveyError(cause).message}`,
      { cause, hint: SETTINGS_HINT },
    );
  }
  if (parsed === null || parsed === undefined) return {};
  if (isJsonObject(parsed)) return withoutEmptyGroups(structuredClone(parsed), []);
  throw new CoveyError(
    'invalid',
    `The configuration file ${file} must contain a mapping of keys to values, but contains ${JSON.stringify(parsed)}.`,
    { hint: SETTINGS_HINT },
  );
}

/** YAML reads a group whose last key was removed as null. Such a group has its defaults. */
function withoutEmptyGroups(values: JsonObject, prefix: readonly string[]): JsonObject {
  const entries = Object.entries(values).flatMap(([name, value]) => {
    const path = [...prefix, name];
    const isGroup = peerSettings.some(
      ({ key }) => key.length > path.length && path.every((part, index) => part === key[index]),
    );
    if (isGroup && value === null) return [];
    return [[name, isGroup && isJsonObject(value) ? withoutEmptyGroups(value, path) : value]];
  });
  return Object.fromEntries(entries);
}

function readIfExists(file: string): string | undefined {
  try {
    return readFileSync(file, 'utf8');
  } catch (cause) {
    if (cause instanceof Error && 'code' in cause && cause.code === 'ENOENT') return undefined;
    throw new CoveyError(
      'invalid',
      `Cannot read the configuration file ${file}: ${asCoveyError(cause).message}.`,
      { cause, hint: 'Check that the path is a file and that the peer can read it.' },
    );
  }
}

function assign(values: JsonObject, key: string[], value: unknown): void {
  const [first = '', ...rest] = key;
  if (rest.length === 0) {
    values[first] = value;
    return;
  }
  const existing = values[first];
  const inner = isJsonObject(existing) ? existing : {};
  values[first] = inner;
  assign(inner, rest, value);
}

function valueAt(values: unknown, key: PropertyKey[]): unknown {
  return key.reduce((value, part) => (isJsonObject(value) ? value[String(part)] : undefined), values);
}
