import { isIP } from 'node:net';
import { z } from 'zod';

// Each value may be text, as from the environment. `expected` completes "expected …".
export const text = (expected: string, pattern = /\S/) =>
  z.string({ error: expected }).refine((value) => pattern.test(value), { error: expected });
export const path = () => text('an absolute path', /^\/\S*$/);
const number = (expected: string, most: number) =>
  z.preprocess(
    (value) => (typeof value === 'string' && /^\d+$/.test(value) ? Number(value) : value),
    z.int({ error: expected }).min(1, expected).max(most, expected),
  );
const millisecondsOf = (span: string): number =>
  Number.parseInt(span, 10) * (/\ds$/.test(span) ? 1_000 : span.endsWith('m') ? 60_000 : 1);
const spanOf = (expected: string, pattern: RegExp) =>
  text(expected, pattern)
    // "off" is no number
    .transform((span) => millisecondsOf(span) || 0)
    .refine((milliseconds) => milliseconds <= 24 * 60 * 60_000, { error: expected });
const SPAN = 'a duration of up to one day, such as 500ms, 2s or 3m';
/** A time span, such as `2s`; its value is in milliseconds. */
export const duration = () => spanOf(SPAN, /^[1-9]\d{0,7}(ms|s|m)$/);
/** The same, or `off`; its value is then 0. */
export const durationOrOff = () => spanOf(`${SPAN}, or off`, /^(off|[1-9]\d{0,7}(ms|s|m))$/);
/** Bytes a second, such as `40m`, or `off`; its value is then 0. */
export const rate = () =>
  text('a rate in bytes per second, such as 40m, or off', /^(off|[1-9]\d{0,5}[kmg])$/).transform((said) => {
    const factors: Record<string, number> = { k: 1e3, m: 1e6, g: 1e9 };
    return (Number.parseInt(said, 10) || 0) * (factors[said.slice(-1)] ?? 0);
  });
export const port = () => number('a port from 1 to 65535', 65535);
export const count = (most = 1_000) => number(`an integer from 1 to ${most}`, most);
export const flag = () =>
  z.preprocess(
    (value) => flagWords.get(String(value).toLowerCase()) ?? value,
    z.boolean({ error: 'true or false' }),
  );
const flagWords = new Map([
  ...['true', '1', 'yes', 'on'].map((word) => [word, true] as const),
  ...['false', '0', 'no', 'off'].map((word) => [word, false] as const),
]);
export const choice = <const T extends readonly string[]>(words: T) =>
  z.enum(words, { error: `one of ${words.join(', ')}` });
export const address = () =>
  z.string({ error: 'an IP address' }).refine((value) => isIP(value) !== 0, { error: 'an IP address' });
export const name = () =>
  text(
    'a name of up to 63 letters, digits, ".", "_" and "-" that starts with a letter or a digit',
    /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/,
  );
export const group = <S extends z.core.$ZodLooseShape>(shape: S) =>
  z.strictObject(shape, {
    error: (issue) => (issue.code === 'invalid_type' ? 'a mapping of keys to values' : undefined),
  });

const NETWORKS =
  'IP addresses and networks other than /0, as a list or separated by commas, such as "192.0.2.7, 2001:db8::/32"';

/** Addresses and networks (CIDR). An environment has them separated by commas. */
export const networks = () =>
  z.preprocess(
    (value) =>
      typeof value === 'string'
        ? value
            .split(',')
            .map((one) => one.trim())
            .filter(Boolean)
        : value,
    z.array(z.string({ error: NETWORKS }).refine(isNetwork, { error: NETWORKS }), { error: NETWORKS }),
  );

function isNetwork(text: string): boolean {
  const [address = '', bits, ...more] = text.split('/');
  const version = isIP(address);
  // a zone is of one machine
  if (version === 0 || address.includes('%') || more.length > 0) return false;
  if (bits === undefined) return true;
  return /^[1-9]\d{0,2}$/.test(bits) && Number(bits) <= (version === 4 ? 32 : 128);
}

const SITES = 'URLs without a path, such as https://covey.example.com, as a list or separated by commas';

/** Where pages are opened, without a path. An environment has them separated by commas. */
export const sites = () =>
  z.preprocess(
    (value) => (typeof value === 'string' ? value.split(',').map((one) => one.trim()) : value),
    z.array(
      text(SITES, /^https:\/\/[^\s/?#@]+\/?$/)
        .refine(URL.canParse, { error: SITES })
        .transform((site) => new URL(site).origin),
      { error: SITES },
    ),
  );

const GROUPS =
  'a mapping of groups to the roles admin, operator, viewer or monitor (as JSON in an environment variable)';

/** Who may do what by his group. An environment has it as JSON. */
export const rolesOfGroups = () =>
  z.preprocess(
    (value) => (typeof value === 'string' ? parsed(value) : value),
    z.record(z.string(), z.enum(['admin', 'operator', 'viewer', 'monitor'], { error: GROUPS }), {
      error: GROUPS,
    }),
  );

const WEBHOOKS =
  'a list of webhooks (as JSON in an environment variable), such as [{"url": "https://example.com/hook"}]';

/** How a receiver wants to be told. */
const webhookFormats = ['json', 'slack', 'matrix', 'ntfy'] as const;

export type WebhookFormat = (typeof webhookFormats)[number];

const webhook = () =>
  group({
    /** Where to it is sent. It may hold a token, so it is never logged whole. */
    url: text('an http:// or https:// URL', /^https?:\/\/[^\s/]+\S*$/).refine(URL.canParse, {
      error: 'an http:// or https:// URL',
    }),
    /** `json` for programs; `slack`, `matrix` and `ntfy` for people. */
    format: choice(webhookFormats).default('json'),
    /** What is sent: kinds by name, or by their first part. Empty: all. */
    kinds: z.array(text('an event kind such as node.lost'), { error: 'a list of event kinds' }).default([]),
    /** What messages are signed with; for `matrix` and `ntfy` the token that lets covey in. */
    secret: text('a non-empty string').optional(),
    /** A file that has it. */
    secretFile: path().optional(),
    /** PEM file of the authority of its certificate. Default: those that Node knows. */
    ca: path().optional(),
  }).refine(({ secret, secretFile }) => secret === undefined || secretFile === undefined, {
    error: 'either `secret` or `secretFile`, but not both',
  });

/** Receivers of what happens. An environment has it as JSON. */
export const webhooks = () =>
  z.preprocess(
    (value) => (typeof value === 'string' ? parsed(value) : value),
    z.array(webhook(), { error: WEBHOOKS }),
  );

/** What is no JSON stays the text that it is, and is refused as that. */
function parsed(value: string): unknown {
  try {
    return JSON.parse(value);
  } catch {
    return value; // "expected a list" says it better
  }
}
