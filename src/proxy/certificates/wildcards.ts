import { isDeepStrictEqual } from 'node:util';
import { MINUTE_MS } from '../../lib/durations.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { certificateDirectoryOf } from './names.ts';
import type { CaddyStorage } from './storage.ts';
import { type KeyPair, parseLeafCertificate } from './x509.ts';

/** The ACME directory for the peer's orders if `acme.ca` is not set. */
export const DEFAULT_ACME_DIRECTORY = 'https://acme-v02.api.letsencrypt.org/directory';

/** A certificate is unloaded this long before it expires, and Caddy orders one per host again. */
const EXPIRY_MARGIN_MS = MINUTE_MS;

/** How often to call `isOutdated`, so that no expired certificate is served. */
export const WILDCARD_RECHECK_MS = EXPIRY_MARGIN_MS / 2;

const PEER_ISSUER_PREFIX = 'covey-dns-';

/** Whether a peer has ordered the certificates of an issuer directory. Caddy does not read those. */
export const isPeerIssuer = (issuer: string): boolean => issuer.startsWith(PEER_ISSUER_PREFIX);

/** Returns the issuer directory, in Caddy's storage, of the certificates that the peer orders. */
export function wildcardIssuerOf(directory: string = DEFAULT_ACME_DIRECTORY): string {
  const { host = '', pathname = '' } = URL.parse(directory) ?? {};
  const name = certificateDirectoryOf(`${host}${pathname}`.replaceAll('/', '-'));
  return `${PEER_ISSUER_PREFIX}${name}`.slice(0, 200);
}

/** Supplies Caddy's configurations with the wildcard certificates that the peers have ordered. */
export interface WildcardCertificateLoader {
  /** Returns the valid certificates of these wildcards. Never throws. */
  load(wildcards: readonly string[]): Promise<KeyPair[]>;
  /** Whether `load` would return a certificate for the wildcard. */
  has(wildcard: string): Promise<boolean>;
  /** Whether a certificate has been stored, or is about to expire, since the last `load`. */
  isOutdated(): Promise<boolean>;
}

export function createWildcardCertificateLoader(deps: {
  storage: Pick<CaddyStorage, 'certificate'>;
  issuer: () => string;
  logger: Pick<Logger, 'warn'>;
  now?: () => number;
}): WildcardCertificateLoader {
  const { storage, issuer, logger, now = Date.now } = deps;
  let loaded = new Map<string, KeyPair | undefined>();

  async function read(host: string): Promise<KeyPair | undefined> {
    const stored = await storage.certificate(issuer(), host).catch((thrown: unknown) => {
      logger.warn(`Cannot load the certificate of ${host}: ${asCoveyError(thrown).message}`);
    });
    // The files are missing for a moment while a renewal replaces them.
    const pair = stored ? { certificate: stored.certificate, key: stored.key } : loaded.get(host);
    const expiresAt = (pair && parseLeafCertificate(pair)?.validToDate.getTime()) ?? 0;
    return expiresAt - EXPIRY_MARGIN_MS > now() ? pair : undefined;
  }

  const readAll = async (hosts: readonly string[]) =>
    new Map(await Promise.all(hosts.map(async (host) => [host, await read(host)] as const)));

  return {
    load: async (wildcards) => {
      loaded = await readAll(wildcards);
      return [...loaded.values()].filter((pair) => pair !== undefined);
    },
    has: async (wildcard) => (await read(wildcard)) !== undefined,
    isOutdated: async () => !isDeepStrictEqual(await readAll([...loaded.keys()]), loaded),
  };
}
