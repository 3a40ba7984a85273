import { isIP } from 'node:net';
import { z } from 'zod';
import { runCommand } from '../../../../lib/command.ts';
import { CoveyError } from '../../../../lib/errors.ts';
import { type Credentials, credentialRedactor } from '../../credentials.ts';
import { type DnsServerAddress, queryRecordSet } from './dns-query.ts';
import type { DnsProvider, RecordSet, RecordType } from './provider.ts';

const RESPONSE_TIMEOUT_SECONDS = 4;
const COMMAND_TIMEOUT_MS = 10_000;
const FAILED_PREREQUISITES = ['NXDOMAIN', 'NXRRSET', 'YXRRSET'];
const ALGORITHMS = ['hmac-sha256', 'hmac-sha384', 'hmac-sha512', 'hmac-sha224', 'hmac-sha1', 'hmac-md5'];

const keySchema = z.strictObject({
  TSIG_KEY: z.string().regex(/^\w[\w.-]{0,252}$/),
  TSIG_SECRET: z.base64().min(4).max(1_024),
  TSIG_ALGORITHM: z.enum(ALGORITHMS).default('hmac-sha256'),
});

/** Parses `HOST`, `HOST:PORT` or `[IPV6]:PORT`. Errors: `invalid`. */
export function parseDnsServer(text: string): DnsServerAddress {
  const pattern = /^(?:\[([\da-f:]+)\]|([a-z\d][a-z\d.-]{0,252}))(?::(\d{1,5}))?$/i;
  const [, ipv6, name, port = '53'] = pattern.exec(isIP(text) === 6 ? `[${text}]` : text) ?? [];
  const host = ipv6 ?? name;
  if (host !== undefined && Number(port) >= 1 && Number(port) <= 65_535) return { host, port: Number(port) };
  throw new CoveyError('invalid', `${JSON.stringify(text.slice(0, 300))} is not a valid DNS server.`, {
    hint: 'Set `--server` to HOST, HOST:PORT or [IPV6]:PORT.',
  });
}

/** Sends dynamic updates with `knsupdate`. Errors: `invalid` for a malformed TSIG key. */
export function createRfc2136Provider(
  zone: string,
  server: DnsServerAddress,
  credentials: Credentials,
): DnsProvider {
  const { data: key } = keySchema.safeParse(credentials);
  if (key === undefined)
    throw new CoveyError('invalid', `The TSIG key for ${zone} is missing or invalid.`, {
      hint: `Provide only TSIG_KEY (the key's name), TSIG_SECRET (base64) and optionally TSIG_ALGORITHM (${ALGORITHMS.join(', ')}).`,
    });
  const header = [
    `server ${server.host} ${server.port}`,
    `zone ${zone}.`,
    `key ${key.TSIG_ALGORITHM}:${key.TSIG_KEY} ${key.TSIG_SECRET}`,
  ];

  /** Returns false if a prerequisite is not met. */
  async function send(lines: readonly string[], signal: AbortSignal): Promise<boolean> {
    const args = ['-v', '-r', '0', '-t', `${RESPONSE_TIMEOUT_SECONDS}`];
    const { exitCode, stdout, stderr } = await runCommand('knsupdate', args, {
      input: [...header, ...lines, 'send', ''].join('\n'),
      accept: [0, 1],
      timeoutMs: COMMAND_TIMEOUT_MS,
      redact: credentialRedactor(credentials),
      label: 'knsupdate',
      signal,
    });
    if (exitCode === 0) return true;
    const [, status] = /(?:status: |error ')(?!NOERROR)([A-Z]+)/.exec(stdout + stderr) ?? [];
    if (status === undefined) {
      const reason = credentialRedactor(credentials)(stderr)
        .replaceAll(/(;; \w+:|\s)+/g, ' ')
        .trim();
      throw new CoveyError('unavailable', `Cannot update ${zone} on ${server.host}: ${reason}.`);
    }
    if (FAILED_PREREQUISITES.includes(status)) return false;
    throw new CoveyError(
      'refused',
      `The DNS server ${server.host} rejected an update of ${zone} with ${status}.`,
      {
        hint: "Check the zone's name, the TSIG key, the server's update policy and the clocks.",
      },
    );
  }

  /** A response does not show whether it comes from a wildcard, but prerequisites ignore wildcards. */
  async function existingNames(names: readonly string[], signal: AbortSignal): Promise<readonly string[]> {
    const prerequisites = names.map((name) => `prereq yxdomain ${ownerOf(name)}`);
    if (names.length === 0 || (await send(prerequisites, signal))) return names;
    if (names.length === 1) return [];
    return (await Array.fromAsync(names, (name) => existingNames([name], signal))).flat();
  }

  return {
    read: async (ids, signal) => {
      const sets = await Array.fromAsync(ids, (id) => queryRecordSet(server, id, signal));
      const resolved = new Set(sets.filter(({ values }) => values.length > 0).map(({ name }) => name));
      const existing = await existingNames([...resolved], signal);
      return sets.map((set) => (existing.includes(set.name) ? set : { ...set, values: [], ttl: 0 }));
    },
    change: async (changes, signal) => {
      const lines = changes.map(({ action, name, type, value, ttl }) =>
        action === 'add'
          ? `update add ${ownerOf(name)} ${ttl} ${dataOf(type, value)}`
          : `update delete ${ownerOf(name)} ${dataOf(type, value)}`,
      );
      if (!(await send(lines, signal)))
        throw new CoveyError('refused', `The DNS server ${server.host} rejected an update of ${zone}.`);
    },
    replaceIf: (expected, sets, signal) =>
      send([...prerequisitesFor(expected), ...sets.flatMap(replacementOf)], signal),
  };
}

const prerequisitesFor = ({ name, type, values }: RecordSet): string[] =>
  values.length === 0
    ? [`prereq nxrrset ${ownerOf(name)} ${type}`]
    : values.map((value) => `prereq yxrrset ${ownerOf(name)} ${dataOf(type, value)}`);

const replacementOf = ({ name, type, values, ttl }: RecordSet): string[] => [
  `update delete ${ownerOf(name)} ${type}`,
  ...values.map((value) => `update add ${ownerOf(name)} ${ttl} ${dataOf(type, value)}`),
];

const ownerOf = (name: string): string => `${escapeZoneText(name)}.`;

const dataOf = (type: RecordType, value: string): string =>
  type === 'TXT' ? `TXT "${escapeZoneText(value)}"` : `${type} ${escapeZoneText(value)}`;

/** Writes special characters as `\DDD`, so that no text can become a command. */
const escapeZoneText = (text: string): string =>
  text.replace(/[^\w.:*-]/gu, (character) =>
    [...Buffer.from(character)].map((byte) => `\\${`${byte}`.padStart(3, '0')}`).join(''),
  );
