import { type ProjectModel, parseProjectModel } from '../../app/compose/model.ts';
import { mapModelStrings, unescapeText } from '../../app/definition/model-text.ts';
import { CoveyError } from '../../lib/errors.ts';
import { isJsonObject, type JsonObject } from '../../lib/json.ts';

/**
 * `docker compose config --format json` prints Go structs, and not all of that output is valid
 * input with the same meaning. This module corrects the differences, so that compose can load the
 * model again. In a model, `$` is escaped as `$$` in values and is not escaped in keys, as in any
 * compose file.
 */

const mapKeys = (mapping: JsonObject, rename: (key: string) => string): JsonObject =>
  Object.fromEntries(Object.entries(mapping).map(([key, value]) => [rename(key), value]));

/** A limit of 0 is omitted, but the schema requires both `soft` and `hard`. */
const fillUlimit = (limit: JsonObject) => ({ soft: 0, hard: 0, ...limit });

/** `count: 0` is omitted, and a request without a count means all devices. */
const fillDeviceCount = (request: JsonObject) => (request.device_ids ? request : { count: 0, ...request });

/** Corrections by the path of a mapping; `*` matches any key or list index. */
const CORRECTIONS: [path: string, correct: (value: JsonObject) => JsonObject][] = [
  ['services.*.ulimits.*', fillUlimit],
  ['services.*.build.ulimits.*', fillUlimit],
  ['services.*.gpus.*', fillDeviceCount],
  [
    'services.*.deploy.resources.reservations.devices.*',
    (request) => ({ capabilities: [], ...fillDeviceCount(request) }),
  ],
  // These have the names of Go's fields: `Path`, `Rate`, `Weight`.
  ['services.*.blkio_config.*.*', (device) => mapKeys(device, (key) => key.toLowerCase())],
  // Sizes are printed as strings, and "-1" (unlimited) is accepted only as a number.
  ['services.*', (service) => ({ ...service, ...negativeSizes(service) })],
  // An empty `network_mode` is omitted. Without the key, the service would join `default`.
  [
    'services.*',
    (service) =>
      'command' in service && !service.networks && !service.provider
        ? { network_mode: '', ...service }
        : service,
  ],
  // Empty content is omitted, and a config needs a source.
  [
    'configs.*',
    (config) => (config.file || config.environment || config.external ? config : { content: '', ...config }),
  ],
];

const SIZES = ['mem_limit', 'mem_reservation', 'mem_swappiness', 'memswap_limit', 'shm_size'];

function negativeSizes(service: JsonObject): JsonObject {
  const negative = SIZES.filter((key) => /^-\d+$/.test(String(service[key])));
  return Object.fromEntries(negative.map((key) => [key, Number(service[key])]));
}

function matches(pattern: string, path: readonly string[]): boolean {
  const parts = pattern.split('.');
  return parts.length === path.length && parts.every((part, index) => part === '*' || part === path[index]);
}

function corrected(value: unknown, path: readonly string[]): unknown {
  if (Array.isArray(value)) return value.map((item, index) => corrected(item, [...path, String(index)]));
  if (!isJsonObject(value)) return value;
  // Compose escapes `$` in keys too, but interpolates only values.
  const entries = Object.entries(value).map(([key, item]) => [
    unescapeText(key),
    corrected(item, [...path, key]),
  ]);
  return CORRECTIONS.filter(([pattern]) => matches(pattern, path)).reduce<JsonObject>(
    (mapping, [, correct]) => correct(mapping),
    Object.fromEntries(entries),
  );
}

/** Keeps 64-bit integers exact as strings, which compose accepts in their place. */
function keepInt64(_key: string, value: unknown, context?: { source?: string }): unknown {
  const isRounded = Number.isInteger(value) && !Number.isSafeInteger(value);
  return isRounded ? (context?.source ?? value) : value;
}

/** Parses and corrects the output of `docker compose config --format json`, whatever its other flags. */
export function parseConfigOutput(output: string): unknown {
  let printed: unknown;
  try {
    printed = JSON.parse(output, keepInt64);
  } catch (error) {
    throw new CoveyError('internal', 'The output of `docker compose config` is not valid JSON.', {
      cause: error,
    });
  }
  return corrected(printed, []);
}

/** Parses that output into a model. Not for `--no-interpolate`, which retains short syntax. */
export const parseModel = (output: string): ProjectModel => parseProjectModel(parseConfigOutput(output));

/** JSON allows these characters in a string. YAML rejects them or treats them as line breaks. */
const UNSAFE_IN_YAML = /[\u007f-\u009f\u2028\u2029\ufeff\ufffe\uffff]/g;

/** Returns the model as JSON that compose's YAML parser reads unchanged. */
export function serializeModel(model: ProjectModel, indent?: number): string {
  const escaped = (character: string) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(model, null, indent).replace(UNSAFE_IN_YAML, escaped);
}

/** Returns the model, or a part of it, with the values that containers get. */
export const unescapeDollars = <T>(value: T): T => mapModelStrings(value, unescapeText);
