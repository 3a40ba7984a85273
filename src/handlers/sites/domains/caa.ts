import type { Config } from '../../../config/schema.ts';
import { isWildcardHost } from '../../../render/wildcards.ts';
import {
  failedVerdict,
  okVerdict,
  type StepVerdict,
  skippedVerdict,
  warningVerdict,
} from '../../../workflows/domain-steps.ts';
import type { TlsHost } from '../../certificates/index.ts';
import { isInZone } from '../../ingress/index.ts';
import type { CaaRecord, DomainResolver } from './resolver.ts';

/** The settings that select the CA of sites. */
export interface IssuerSettings {
  internalCa: boolean;
  acme: Pick<Config['acme'], 'ca'>;
  /** The zones in which covey can respond to DNS-01 challenges. Default: none. */
  dnsZones?: readonly string[];
}

const LETS_ENCRYPT = 'letsencrypt.org';

/** The name by which CAA records allow a public CA, for the domain of its ACME directory. */
const CAA_IDENTITIES: Readonly<Record<string, string>> = {
  'letsencrypt.org': LETS_ENCRYPT,
  'zerossl.com': 'sectigo.com',
  'pki.goog': 'pki.goog',
};

const KNOWN_TAGS = ['issue', 'issuewild', 'iodef', 'issuemail', 'issuevmc', 'contactemail', 'contactphone'];

/** Caddy uses its internal CA for these names, because no public CA certifies them. */
const PRIVATE_NAME = /\.(localhost|local|internal|home\.arpa)$/;

/** Returns the name of the cluster's ACME CA in CAA records, or undefined if covey does not have it. */
export function caaIdentityOf({ acme: { ca } }: IssuerSettings): string | undefined {
  if (ca === undefined) return LETS_ENCRYPT;
  return CAA_IDENTITIES[URL.parse(ca)?.hostname.split('.').slice(-2).join('.') ?? ''];
}

/** Whether a site's certificate comes from the cluster's ACME CA, with covey's default options. */
export const usesClusterAcme = (
  { host, acceptsClusterAcme }: Pick<TlsHost, 'host' | 'acceptsClusterAcme'>,
  { internalCa }: IssuerSettings,
): boolean => !PRIVATE_NAME.test(host) && acceptsClusterAcme(internalCa);

/** Whether covey can obtain the certificate of a host without a connection from the CA. */
export const allowsDnsChallenge = (host: string, { dnsZones = [] }: IssuerSettings): boolean =>
  dnsZones.some((zone) => isInZone(host, zone));

/**
 * Evaluates the CAA records that apply to a certificate, according to RFC 8659.
 * @param name the name in the certificate: a host, or a wildcard
 */
export async function checkCaa(
  resolver: Pick<DomainResolver, 'caa'>,
  name: string,
  settings: IssuerSettings,
  signal: AbortSignal,
): Promise<StepVerdict> {
  const labels = name.replace(/^\*\./, '').split('.');
  const domains = labels.map((_, index) => labels.slice(index).join('.'));
  const queries = domains.map((domain) => ({ domain, result: resolver.caa(domain, signal) }));
  // Only the closest domain that has records applies.
  for (const { domain, result } of queries) {
    const records = await result;
    // A private name server may refuse the query for a top-level domain.
    if (records === undefined && !domain.includes('.')) break;
    if (records === undefined)
      return warningVerdict(
        `The query for the CAA records of ${domain} failed. A CA issues no certificate if its own query fails too.`,
        `Check the name servers and the DNSSEC settings of ${domain}.`,
      );
    if (records.length > 0) return evaluateRecords(domain, records, name, settings);
  }
  return okVerdict('No CAA record restricts the choice of CA.');
}

function evaluateRecords(
  domain: string,
  records: readonly CaaRecord[],
  name: string,
  settings: IssuerSettings,
): StepVerdict {
  const identity = caaIdentityOf(settings);
  const subject = `The CAA records of ${domain}`;
  if (records.some(({ tag, isCritical }) => isCritical && !KNOWN_TAGS.includes(tag)))
    return failedVerdict(
      `${subject} include a critical record with an unknown tag, so no CA may issue a certificate for ${name}.`,
      'Remove that record, or set its flags to 0.',
    );
  const isWildcard = isWildcardHost(name);
  const tag = isWildcard && records.some((record) => record.tag === 'issuewild') ? 'issuewild' : 'issue';
  const grants = records.filter((record) => record.tag === tag).map(({ value }) => parseGrant(value));
  if (grants.length === 0) return okVerdict(`${subject} do not restrict the CA for ${name}.`);
  const issuers = [...new Set(grants.map(({ issuer }) => issuer))].filter((issuer) => issuer !== '');
  const allowed = issuers.length === 0 ? 'no CA' : `only ${issuers.slice(0, 8).join(', ')}`;
  if (identity === undefined && issuers.length > 0)
    return skippedVerdict(
      `${subject} allow ${allowed}. covey cannot compare that with the CA in \`acme.ca\`.`,
    );
  const fix = `Add this record to ${domain}: \`CAA 0 ${tag} "${identity ?? 'CA-DOMAIN'}"\`.`;
  const own = grants.filter(({ issuer }) => issuer === identity);
  if (own.length === 0)
    return failedVerdict(`${subject} allow ${allowed} to issue a certificate for ${name}.`, fix);
  const challenges = isWildcard
    ? ['dns-01']
    : ['http-01', 'tls-alpn-01', ...(allowsDnsChallenge(name, settings) ? ['dns-01'] : [])];
  const usable = own.filter(({ methods }) => methods?.some((method) => challenges.includes(method)) ?? true);
  if (usable.length === 0)
    return failedVerdict(`${subject} do not allow the validation method ${challenges.join(' or ')}.`, fix);
  if (usable.every(({ isForOneAccount }) => isForOneAccount))
    return warningVerdict(
      `${subject} allow only specific ACME accounts, and each node has its own account.`,
      fix,
    );
  return okVerdict(`${subject} allow ${identity}.`);
}

interface CaaGrant {
  /** Empty if the record allows no CA. */
  issuer: string;
  /** Undefined if the record allows every validation method. */
  methods: string[] | undefined;
  isForOneAccount: boolean;
}

/** Parses the value of an `issue` or `issuewild` record, with the parameters of RFC 8657. */
function parseGrant(value: string): CaaGrant {
  const [issuer = '', ...parameters] = value.toLowerCase().replace(/\s/g, '').split(';');
  const parameter = (key: string) =>
    parameters.find((each) => each.startsWith(`${key}=`))?.slice(key.length + 1);
  return {
    issuer: /^[a-z0-9.-]+$/.test(issuer) ? issuer : '',
    methods: parameter('validationmethods')?.split(','),
    isForOneAccount: parameter('accounturi') !== undefined,
  };
}
