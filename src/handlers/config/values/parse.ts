import { X509Certificate } from 'node:crypto';
import { load } from 'js-yaml';
import type { z } from 'zod';
import { type DefaultLimits, defaultLimitsSchema } from '../../../app/settings/limits.ts';
import { splitSettingKey } from '../../../config/cluster-keys.ts';
import { peerSettings } from '../../../config/load.ts';
import type { Config } from '../../../config/schema.ts';
import { emailSetting, textSetting, webhookSetting } from '../../../config/setting-types.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { isJsonObject } from '../../../lib/json.ts';

/** The settings whose value is PEM text in the cluster, and the path of a file in covey.yml. */
export const CA_SETTING_KEYS: readonly string[] = ['acme.caRoot', 'login.ca'];

/** The message never quotes the value, which may be a secret. */
export const invalidSettingError = (key: string, expected: string): CoveyError =>
  new CoveyError('invalid', `The value of \`${key}\` is invalid: expected ${expected}.`, {
    hint: 'Correct the value. See docs/reference/cluster-settings.md, "Keys".',
  });

const EXPECTED_DIRECTORY = 'an http:// or https:// URL without credentials or a query';

/** Stricter than in covey.yml, because a value that Caddy rejects would affect all nodes at once. */
const CADDY_SCHEMAS: Readonly<Record<string, z.ZodType>> = {
  'acme.email': emailSetting().refine((text) => !/[{}]|^#/.test(text), {
    error: 'an email address without braces or a leading "#"',
  }),
  'acme.ca': textSetting(EXPECTED_DIRECTORY, /^https?:\/\/[\w.:[\]-]+(\/[\w.:~+=/-]*)?$/).refine(
    URL.canParse,
    {
      error: EXPECTED_DIRECTORY,
    },
  ),
};

function parseWith<T>(schema: z.ZodType<T>, key: string, value: unknown): T {
  const { data, error } = schema.safeParse(value);
  if (error === undefined) return data;
  const expected = error.issues.map(({ code, message, path: [field] }) => {
    if (code === 'unrecognized_keys')
      return 'only the fields that "Receivers" in docs/reference/events.md lists';
    return typeof field === 'string' ? `${message} in \`${field}\`` : message;
  });
  throw invalidSettingError(key, [...new Set(expected)].join(', and '));
}

function parseYaml(key: string, text: string): unknown {
  try {
    return load(text);
  } catch {
    // The cause is omitted because its message quotes the text.
    throw invalidSettingError(key, 'valid YAML or JSON');
  }
}

/** Parses a setting of `acme`, `edge` or `login` with the schema of covey.yml. Errors: `invalid`. */
export function parsePeerSetting(key: string, text: string): unknown {
  const own = peerSettings.find((each) => each.key.join('.') === key)?.value as z.ZodType;
  const schema = CADDY_SCHEMAS[key] ?? own;
  if (key === 'login.roles') return parseWith(schema, key, parseYaml(key, text));
  // CDNs publish their networks one per line.
  const line = splitSettingKey(key).group === 'edge' ? text.replace(/\r?\n/g, ',') : text;
  if (/\p{Cc}/u.test(line)) throw invalidSettingError(key, 'one line without control characters');
  return parseWith(schema, key, line);
}

/** Returns the certificates as PEM, without the text around them. Errors: `invalid`. */
export function parseCaCertificates(key: string, text: unknown): string {
  const error = invalidSettingError(key, 'the text of a PEM file that contains only certificates');
  const blocks = typeof text === 'string' ? text.split('-----BEGIN ').slice(1) : [];
  if (blocks.length === 0) throw error;
  try {
    return blocks.map((block) => new X509Certificate(`-----BEGIN ${block}`).toString()).join('');
  } catch {
    throw error; // OpenSSL's message only names its decoder.
  }
}

/**
 * Parses a receiver: its URL, or an entry of `webhooks` as YAML. In the result, `ca` is PEM text.
 * Errors: `invalid`.
 */
export function parseWebhookSetting(key: string, text: string): Config['webhooks'][number] {
  const fields = /^\w+:\/\/\S+$/.test(text) ? { url: text } : parseYaml(key, text);
  if (!isJsonObject(fields)) throw invalidSettingError(key, 'a URL, or the fields of one receiver as YAML');
  const { ca, secretFile, ...others } = fields;
  if (secretFile !== undefined) throw invalidSettingError(key, '`secret` instead of `secretFile`');
  const webhook = parseWith(webhookSetting(), key, others);
  return ca === undefined ? webhook : { ...webhook, ca: parseCaCertificates(key, ca) };
}

/** Parses the cluster's default limits. Errors: `invalid`. */
export function parseLimitsSetting(text: string): DefaultLimits {
  const { data } = defaultLimitsSchema.safeParse(parseYaml('limits', text));
  if (data) return data;
  throw invalidSettingError('limits', 'a mapping such as {memory: 2G, cpus: 2, processes: 4096, disk: 50G}');
}
