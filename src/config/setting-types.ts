import { isIP } from 'node:net';
import { z } from 'zod';
import { parseInterval } from '../lib/durations.ts';
import { isGrantedSite } from '../lib/input-rules.ts';

// Every setting type also accepts a string, because values can come from the environment.
// `expected` completes the error message "expected …".
export const textSetting = (expected: string, pattern = /\S/) =>
  z.string({ error: expected }).refine((value) => pattern.test(value), { error: expected });
export const pathSetting = () => textSetting('an absolute path', /^\/\S*$/);
const integerSetting = (expected: string, max: number) =>
  z.preprocess(
    (value) => (typeof value === 'string' && /^\d+$/.test(value) ? Number(value) : value),
    z.int({ error: expected }).min(1, expected).max(max, expected),
  );
const parseMilliseconds = (span: string): number =>
  Number.parseInt(span, 10) * (/\ds$/.test(span) ? 1_000 : span.endsWith('m') ? 60_000 : 1);
const durationMatching = (expected: string, pattern: RegExp) =>
  textSetting(expected, pattern)
    // "off" parses as NaN, which becomes 0.
    .transform((span) => parseMilliseconds(span) || 0)
    .refine((milliseconds) => milliseconds <= 24 * 60 * 60_000, { error: expected });
const EXPECTED_DURATION = 'a duration of up to one day, such as 500ms, 2s or 3m';
/** A duration such as `2s`, parsed to milliseconds. */
export const durationSetting = () => durationMatching(EXPECTED_DURATION, /^[1-9]\d{0,7}(ms|s|m)$/);
/** A duration parsed to milliseconds, or `off`, which is parsed to 0. */
export const durationOrOffSetting = () =>
  durationMatching(`${EXPECTED_DURATION}, or off`, /^(off|[1-9]\d{0,7}(ms|s|m))$/);
/** A number of hours or days parsed to milliseconds, or `off`, which is parsed to 0. */
export const longDurationOrOffSetting = () =>
  textSetting('1 to 999 hours or days, such as 12h or 30d, or off', /^(off|[1-9]\d{0,2}[hd])$/).transform(
    parseInterval,
  );
/** A rate such as `40m`, parsed to bytes per second, or `off`, which is parsed to 0. */
export const rateSetting = () => bytesOrOff('a rate in bytes per second, such as 40m, or off');
export const sizeOrOffSetting = () => bytesOrOff('a number of bytes, such as 20g, or off');
const bytesOrOff = (expected: string) =>
  textSetting(expected, /^(off|[1-9]\d{0,5}[kmg])$/).transform((value) => {
    const factors: Record<string, number> = { k: 1e3, m: 1e6, g: 1e9 };
    return (Number.parseInt(value, 10) || 0) * (factors[value.slice(-1)] ?? 0);
  });
export const portSetting = () => integerSetting('a port from 1 to 65535', 65535);
export const countSetting = (max = 1_000) => integerSetting(`an integer from 1 to ${max}`, max);
export const flagSetting = () =>
  z.preprocess(
    (value) => flagWords.get(String(value).toLowerCase()) ?? value,
    z.boolean({ error: 'true or false' }),
  );
const flagWords = new Map([
  ...['true', '1', 'yes', 'on'].map((word) => [word, true] as const),
  ...['false', '0', 'no', 'off'].map((word) => [word, false] as const),
]);
export const choiceSetting = <const T extends readonly string[]>(words: T) =>
  z.enum(words, { error: `one of ${words.join(', ')}` });
export const addressSetting = () =>
  z.string({ error: 'an IP address' }).refine((value) => isIP(value) !== 0, { error: 'an IP address' });
export const nameSetting = () =>
  textSetting(
    'a name of up to 63 letters, digits, ".", "_" and "-" that starts with a letter or a digit',
    /^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/,
  );
export const settingsGroup = <S extends z.core.$ZodLooseShape>(shape: S) =>
  z.strictObject(shape, {
    error: (issue) => (issue.code === 'invalid_type' ? 'a mapping of keys to values' : undefined),
  });

const splitAtCommas = (value: unknown): unknown =>
  typeof value === 'string'
    ? value
        .split(',')
        .map((item) => item.trim())
        .filter(Boolean)
    : value;

const EXPECTED_ADDRESSES = 'up to 8 IP addresses, as a list or separated by commas';

const hostAddress = () =>
  addressSetting().refine((value) => !/^[0.:]+$|%/.test(value), {
    error: 'the IP address of a host, without an interface name',
  });

/** A list of addresses, comma-separated in an environment variable. */
export const addressesSetting = () =>
  z.preprocess(
    splitAtCommas,
    z.array(hostAddress(), { error: EXPECTED_ADDRESSES }).max(8, { error: EXPECTED_ADDRESSES }),
  );

const EXPECTED_NETWORKS =
  'IP addresses and networks other than /0, as a list or separated by commas, such as "192.0.2.7, 2001:db8::/32"';

/** A list of addresses and networks (CIDR), comma-separated in an environment variable. */
export const networksSetting = () =>
  z.preprocess(
    splitAtCommas,
    z.array(z.string({ error: EXPECTED_NETWORKS }).refine(isNetwork, { error: EXPECTED_NETWORKS }), {
      error: EXPECTED_NETWORKS,
    }),
  );

const EXPECTED_SUBNET_RANGE = 'an IPv4 network from /14 to /24, such as "10.201.0.0/17"';

/** An IPv4 network that is divided into subnets. */
export const subnetRangeSetting = () =>
  z
    .string({ error: EXPECTED_SUBNET_RANGE })
    .refine((value) => isNetwork(value) && /^[\d.]+\/(1[4-9]|2[0-4])$/.test(value), {
      error: EXPECTED_SUBNET_RANGE,
    });

function isNetwork(value: string): boolean {
  const [address = '', bits, ...more] = value.split('/');
  const version = isIP(address);
  // A zone (`%eth0`) is valid only on one machine.
  if (version === 0 || address.includes('%') || more.length > 0) return false;
  if (bits === undefined) return true;
  return /^[1-9]\d{0,2}$/.test(bits) && Number(bits) <= (version === 4 ? 32 : 128);
}

const EXPECTED_NAME_SERVERS =
  'IP addresses with optional ports, as a list or separated by commas, such as "192.0.2.7, [2001:db8::7]:5353"';

/** A list of DNS servers, comma-separated in an environment variable. */
export const nameServersSetting = () =>
  z.preprocess(
    splitAtCommas,
    z.array(
      z.string({ error: EXPECTED_NAME_SERVERS }).refine(isNameServer, { error: EXPECTED_NAME_SERVERS }),
      {
        error: EXPECTED_NAME_SERVERS,
      },
    ),
  );

function isNameServer(value: string): boolean {
  const [, v4 = '', v6 = '', port] = /^(?:([\d.]+)|\[(.+)\]):([1-9]\d*)$/.exec(value) ?? [];
  return isIP(value) !== 0 || ((isIP(v4) === 4 || isIP(v6) === 6) && Number(port) <= 65535);
}

const EXPECTED_SITES =
  'URLs without a path, such as https://covey.example.com, as a list or separated by commas';

/** A list of web UI URLs without a path, comma-separated in an environment variable. */
export const sitesSetting = () =>
  z.preprocess(
    (value) => (typeof value === 'string' ? value.split(',').map((item) => item.trim()) : value),
    z.array(
      textSetting(EXPECTED_SITES, /^https:\/\/[^\s/?#@]+\/?$/)
        .refine(URL.canParse, { error: EXPECTED_SITES })
        .transform((site) => new URL(site).origin),
      { error: EXPECTED_SITES },
    ),
  );

const EXPECTED_ROLES =
  'a mapping of groups to the roles admin, operator, viewer or monitor, or to lists of sites such as [wiki.example.com] in lower case (as JSON in an environment variable)';

const groupRole = z.union(
  [
    z.enum(['admin', 'operator', 'viewer', 'monitor']),
    z.array(z.string().refine(isGrantedSite, { error: EXPECTED_ROLES })).min(1, EXPECTED_ROLES),
  ],
  { error: EXPECTED_ROLES },
);

/** A mapping of groups to roles or to the sites of a site user, written as JSON in an environment variable. */
export const groupRolesSetting = () =>
  z.preprocess(
    (value) => (typeof value === 'string' ? parseJsonOrKeep(value) : value),
    z.record(z.string(), groupRole, { error: EXPECTED_ROLES }),
  );

const EXPECTED_WEBHOOKS =
  'a list of webhooks (as JSON in an environment variable), such as [{"url": "https://example.com/hook"}]';

/** The message formats that a webhook can use. */
const webhookFormats = ['json', 'slack', 'matrix', 'ntfy'] as const;

export type WebhookFormat = (typeof webhookFormats)[number];

const EXPECTED_RECEIVER = 'an http:// or https:// URL, smtp://HOST[:PORT] or smtps://HOST[:PORT]';
const EXPECTED_RECIPIENTS = 'an email address or a list of 1 to 50 addresses';

/** Whether an entry of `webhooks` with this URL sends email. */
export const isSmtpUrl = (url: string): boolean => /^smtps?:/.test(url);

export const emailSetting = () =>
  textSetting(
    'an email address without a name, such as ops@example.com',
    /^[\w.!#$%&'*+/=?^{|}~-]{1,64}@[A-Za-z0-9][A-Za-z0-9.-]{0,252}$/,
  );

/** One entry of `webhooks`. */
export const webhookSetting = () =>
  settingsGroup({
    /** The receiver's URL. It may contain a token, so it is never logged in full. */
    url: textSetting(EXPECTED_RECEIVER, /^(https?:\/\/[^\s/]+\S*|smtps?:\/\/[^\s/?#@]+\/?)$/).refine(
      URL.canParse,
      {
        error: EXPECTED_RECEIVER,
      },
    ),
    /** `json` for programs; `slack`, `matrix` and `ntfy` for chat and notification services. */
    format: choiceSetting(webhookFormats).default('json'),
    /** The event kinds to send, by full name or by their first part. An empty list sends all. */
    kinds: z
      .array(textSetting('an event kind such as node.lost'), { error: 'a list of event kinds' })
      .default([]),
    /** The key that signs messages. For `matrix` and `ntfy`, the access token. For email, the password. */
    secret: textSetting('a non-empty string').optional(),
    /** A file that contains the secret. */
    secretFile: pathSetting().optional(),
    /** PEM file with the CA of the receiver's certificate. Default: the CAs that Node.js trusts. */
    ca: pathSetting().optional(),
    /** The sender of emails. */
    from: emailSetting().optional(),
    /** The recipients of emails. */
    to: z
      .preprocess(
        (value) => (typeof value === 'string' ? [value] : value),
        z
          .array(emailSetting(), { error: EXPECTED_RECIPIENTS })
          .min(1, EXPECTED_RECIPIENTS)
          .max(50, EXPECTED_RECIPIENTS),
      )
      .optional(),
    /** The user name at the mail server. */
    user: textSetting('a user name', /^\P{Cc}{1,256}$/u).optional(),
    /** Sends email without STARTTLS, for a local relay. */
    plaintext: flagSetting().optional(),
  })
    .superRefine(({ url, format, from, to, user, plaintext, secret, secretFile }, context) => {
      const expect = (isValid: boolean, message: string): void => {
        if (!isValid) context.addIssue({ code: 'custom', message });
      };
      if (!isSmtpUrl(url))
        return expect(
          (from ?? to ?? user ?? plaintext) === undefined,
          '`from`, `to`, `user` and `plaintext` only with an smtp:// or smtps:// URL',
        );
      expect(from !== undefined && to !== undefined, '`from` and `to` for email');
      expect(format === 'json', 'no `format` for email');
      expect(
        (user === undefined) === ((secret ?? secretFile) === undefined),
        '`user` together with a password in `secret` or `secretFile`',
      );
      expect(
        !plaintext || (url.startsWith('smtp:') && user === undefined),
        '`plaintext` only with smtp:// and without `user`',
      );
    })
    .refine(({ secret, secretFile }) => secret === undefined || secretFile === undefined, {
      error: 'either `secret` or `secretFile`, but not both',
    });

/** A list of webhooks, written as JSON in an environment variable. */
export const webhooksSetting = () =>
  z.preprocess(
    (value) => (typeof value === 'string' ? parseJsonOrKeep(value) : value),
    z.array(webhookSetting(), { error: EXPECTED_WEBHOOKS }),
  );

/** Parses JSON. Returns invalid JSON as the original string, which the schema then rejects. */
function parseJsonOrKeep(value: string): unknown {
  try {
    return JSON.parse(value);
  } catch {
    return value; // The schema's "expected a list" is clearer than the syntax error.
  }
}
