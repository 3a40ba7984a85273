import { randomBytes, randomUUID } from 'node:crypto';
import { parseDomain } from '../../../app/settings/domain.ts';
import type { SetDnsRequest__Output as SetDnsRequest } from '../../../generated/covey/v1/SetDnsRequest.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { assertValidCredentials } from '../credentials.ts';
import { assertHookPath } from '../hook.ts';
import { type DnsZoneSettings, isInZone } from './zones.ts';

/** The lowest TTL that most hosted providers accept. */
const DEFAULT_TTL_SECONDS = 60;
const MAX_TTL_SECONDS = 3_600;
/** With a hook and some providers, each name costs three API requests in every check. */
const MAX_NAMES = 20;
/** A name's claim must fit into a TXT string of 255 characters. */
const MAX_NAME_CHARS = 220;

const invalid = (message: string, hint: string): CoveyError => new CoveyError('invalid', message, { hint });

function parseDnsName(text: string): string {
  const name = /[/=:]/.test(text) ? '' : parseDomain(text).host;
  if (name !== '' && name.length <= MAX_NAME_CHARS) return name;
  throw invalid(
    `${JSON.stringify(text.slice(0, 300))} is not a valid DNS name.`,
    `Use a full hostname of up to ${MAX_NAME_CHARS} characters.`,
  );
}

/** A private zone may have a single label. Errors: `invalid`. */
export function parseZoneName(text: string): string {
  const zone = /^([a-z][a-z\d-]{0,62})\.?$/i.exec(text)?.[1]?.toLowerCase() ?? parseDnsName(text);
  if (!zone.startsWith('*')) return zone;
  throw invalid(
    `${zone} is not a zone.`,
    'Use the zone at your provider, such as example.com, and pass the wildcard with `--name`.',
  );
}

function requestedProvider(
  { provider, server, hook, credentials }: SetDnsRequest,
  old: DnsZoneSettings | undefined,
): Pick<DnsZoneSettings, 'provider' | 'server' | 'hook'> {
  if (old && !provider && !server && !hook && Object.keys(credentials).length === 0) return old;
  if (!/^[a-z][a-z\d]{1,30}$/.test(provider))
    throw invalid(
      'The DNS provider is missing or invalid.',
      'Set `--provider` to rfc2136, hook or a name such as cloudflare.',
    );
  if ((provider === 'rfc2136') !== (server !== ''))
    throw invalid(
      '`--server` and `--provider rfc2136` must be used together.',
      'See `covey cluster dns set --help`.',
    );
  if ((provider === 'hook') !== (hook !== ''))
    throw invalid(
      '`--hook` and `--provider hook` must be used together.',
      'See `covey cluster dns set --help`.',
    );
  if (hook !== '') assertHookPath(hook);
  assertValidCredentials(credentials);
  return { provider, server, hook };
}

/** Applies a request to a zone's settings. Errors: `invalid`. */
export function requestedZoneSettings(
  request: SetDnsRequest,
  old: DnsZoneSettings | undefined,
  by: string,
): DnsZoneSettings {
  const zone = parseZoneName(request.zone);
  const [added, removed] = [request.addNames.map(parseDnsName), request.removeNames.map(parseDnsName)];
  const outside = added.find((name) => !isInZone(name, zone));
  if (outside)
    throw invalid(
      `${outside} is not in the zone ${zone}.`,
      'Run `covey cluster dns set ZONE --name NAME` once for each zone.',
    );
  const unknown = removed.find((name) => !old?.names.includes(name) || added.includes(name));
  if (unknown)
    throw invalid(
      `Cannot remove ${unknown}: it is not managed, or it is also being added.`,
      'Run `covey cluster dns show` to list the names.',
    );
  const names = [...new Set([...(old?.names ?? []), ...added])].filter((name) => !removed.includes(name));
  if (names.length > MAX_NAMES)
    throw invalid(
      `covey manages at most ${MAX_NAMES} names in a zone.`,
      'Use a wildcard, or CNAME records that point to a managed name.',
    );
  const ttl = request.ttl || old?.ttl || DEFAULT_TTL_SECONDS;
  if (ttl > MAX_TTL_SECONDS)
    throw invalid(`The TTL ${ttl} is too long.`, `Use 1 to ${MAX_TTL_SECONDS} seconds.`);
  const adoptable = added.length > 0 ? added : names;
  return {
    ...old,
    ...requestedProvider(request, old),
    zone,
    names,
    adopt: request.adopt ? adoptable : [],
    ttl,
    owner: old?.owner ?? randomBytes(8).toString('hex'),
    version: randomUUID(),
    changed: Date.now(),
    by,
  };
}
