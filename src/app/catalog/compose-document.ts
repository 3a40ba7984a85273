// A compose file as its author wrote it: with short syntax, and before interpolation.
import { CORE_SCHEMA, load, mergeTag, type Schema, YAMLException } from 'js-yaml';
import { formatSize } from '../../lib/bytes.ts';
import { withStrictIndentation } from '../../lib/compose-yaml.ts';
import { MAX_COMPOSE_BYTES } from '../../lib/input-rules.ts';
import { asObject, isJsonObject, type JsonObject } from '../../lib/json.ts';
import { splitReferences } from '../definition/interpolation.ts';
import { MAX_TEMPLATE_BYTES, oversizedTemplateError, templateError } from './template.ts';

export type ComposeDocument = JsonObject & { services: Record<string, JsonObject> };

const MAX_SERVICES = 100;
const MAX_NESTING = 30;

/** Compose reads these characters as line breaks, so they could hide a key from covey in a comment. */
const AMBIGUOUS_LINE_BREAK = /[\u0085\u2028\u2029]/;

/**
 * Parses a compose file, and expands its aliases. Errors: `invalid`.
 * @param mergesLists whether `<<` may also refer to a list, which compose rejects
 */
export function parseComposeDocument(
  file: string,
  text: string,
  { mergesLists = false } = {},
): ComposeDocument {
  if (Buffer.byteLength(text) > MAX_COMPOSE_BYTES)
    throw templateError(`${file} is larger than ${formatSize(MAX_COMPOSE_BYTES)}.`);
  if (AMBIGUOUS_LINE_BREAK.test(text)) throw templateError(`${file} contains a Unicode line separator.`);
  const parsed = expandAliases(
    parseYaml(file, text, mergesLists ? CORE_SCHEMA : CORE_SCHEMA.withTags(mergeTag)),
  );
  const document = asObject(mergesLists ? applyMerges(parsed) : parsed);
  const services = Object.values(asObject(document.services));
  if (services.length === 0 || services.length > MAX_SERVICES || !services.every(isJsonObject))
    throw templateError(`${file} must define 1 to ${MAX_SERVICES} services.`);
  return document as ComposeDocument;
}

function parseYaml(file: string, text: string, schema: Schema): unknown {
  try {
    return load(withStrictIndentation(text), { schema });
  } catch (cause) {
    if (!(cause instanceof YAMLException)) throw cause;
    const line = cause.mark ? ` in line ${cause.mark.line + 1}` : '';
    throw templateError(`${file} is not valid YAML${line}: ${cause.reason}.`, cause);
  }
}

/** Returns a copy in which no value is shared. A few nested aliases could otherwise fill the memory. */
function expandAliases(document: unknown): unknown {
  let remaining = MAX_TEMPLATE_BYTES;
  const copy = (value: unknown, depth: number, key = ''): unknown => {
    remaining -= 8 + key.length + (typeof value === 'string' ? value.length : 0);
    if (remaining < 0 || depth > MAX_NESTING) throw oversizedTemplateError();
    if (Array.isArray(value)) return value.map((item) => copy(item, depth + 1));
    if (!isJsonObject(value)) return value;
    return Object.fromEntries(
      Object.entries(value).map(([name, item]) => [name, copy(item, depth + 1, name)]),
    );
  };
  return copy(document, 0);
}

/** Resolves each `<<`. A mapping that merges a list of texts becomes a list, with its own keys as `KEY=value`. */
function applyMerges(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(applyMerges);
  if (!isJsonObject(value)) return value;
  const entries = Object.entries(value).map(([key, item]) => [key, applyMerges(item)]);
  const { '<<': merged, ...own }: JsonObject = Object.fromEntries(entries);
  const sources = itemsOf(merged);
  if (sources.every(isJsonObject))
    return Object.fromEntries([...sources.toReversed(), own].flatMap(Object.entries));
  return [...sources, ...Object.entries(own).map(([key, item]) => (item === null ? key : `${key}=${item}`))];
}

/** Returns the items of a key that accepts one value or a list. */
export const itemsOf = (value: unknown): unknown[] =>
  value === undefined || value === null ? [] : [value].flat();

/** Returns a service's `environment` as a mapping. A variable without a value is null. */
export function environmentOf({ environment }: JsonObject): Record<string, string | null> {
  const entries = Array.isArray(environment)
    ? environment.map((item) => String(item).split(/=(.*)/s))
    : Object.entries(asObject(environment));
  return Object.fromEntries(
    entries.map(([name, value = null]) => [name, value === null ? null : String(value)]),
  );
}

/** Returns a service's labels. One without a value is empty. */
export const labelsOf = ({ labels }: JsonObject): [name: string, value: string][] =>
  Object.entries(environmentOf({ environment: labels })).map(([name, value]) => [name, value ?? '']);

/** An item of a service's `volumes`. `source` is empty for an anonymous volume and a tmpfs. */
export interface WrittenMount {
  source: string;
  target: string;
  isReadOnly: boolean;
}

export function parseMount(item: unknown): WrittenMount {
  if (isJsonObject(item)) {
    const { source, target = '', read_only: readOnly } = item;
    return { source: String(source ?? ''), target: String(target), isReadOnly: readOnly === true };
  }
  const [source = '', target, options = ''] = splitAtColons(String(item));
  if (target === undefined) return { source: '', target: source, isReadOnly: false };
  return { source, target, isReadOnly: options.split(',').includes('ro') };
}

/** Splits the short syntax of a mount or a port, but not inside `${NAME:-default}`. */
export function splitAtColons(text: string): string[] {
  const fields = [''];
  for (const part of splitReferences(text)) {
    const [first = '', ...others] = typeof part === 'string' ? part.split(':') : [part.written];
    fields.push(`${fields.pop()}${first}`, ...others);
  }
  return fields;
}

export const isVolumeName = (source: string): boolean => /^[A-Za-z0-9][\w.-]*$/.test(source);
