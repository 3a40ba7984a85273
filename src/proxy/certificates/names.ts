import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { readJson } from '../../lib/json.ts';
import { isUnderWildcard } from '../../render/wildcards.ts';

/**
 * The files that Caddy stores for one certificate, as text: the chain, the key and the metadata.
 */
export interface SiteCertificate {
  /** The issuer's directory name: `local`, or the host and path of an ACME directory. */
  issuer: string;
  /** The host's directory name, as `certificateDirectoryOf` returns it. */
  host: string;
  certificate: string;
  key: string;
  metadata: string;
}

export const CERTIFICATE_EXTENSIONS = { certificate: '.crt', key: '.key', metadata: '.json' } as const;

/** The maximum length of one file. Chains with the largest keys need a tenth of it. */
export const MAX_CERTIFICATE_FILE_LENGTH = 64 * 1024;

/**
 * Returns a host's directory name by Caddy's rule (certmagic's `KeyBuilder.Safe`), for the hosts
 * that a record can have. `[::1]` becomes `--1`, and `*.a.org` becomes `wildcard_.a.org`.
 */
export function certificateDirectoryOf(host: string): string {
  return host
    .toLowerCase()
    .replaceAll('*', 'wildcard_')
    .replaceAll(':', '-')
    .replaceAll('..', '')
    .replace(/[^\w@.-]/g, '');
}

/** The fields of Caddy's certificate metadata that covey uses. */
const metadataSchema = z.object({ sans: z.tuple([z.string()]) });

/**
 * Returns the single name that Caddy manages a certificate for, or undefined if the metadata has no
 * such name.
 */
export function managedNameOf({ metadata }: Pick<SiteCertificate, 'metadata'>): string | undefined {
  return readJson(metadata, metadataSchema)?.sans[0];
}

/**
 * Whether the name is valid for a directory of Caddy's storage: it is not hidden and cannot escape
 * its parent.
 */
export function isSafeDirectoryName(name: string): boolean {
  return /^[\w@-][\w@.-]*$/.test(name) && !name.includes('..') && name.length <= 253;
}

/**
 * Validates a certificate from another node. It must be for one of the requested hosts, with safe
 * directory names and files of a plausible size.
 * @throws CoveyError `invalid`, without any file content in the message
 */
export function validateReceivedCertificate(
  received: SiteCertificate,
  hosts: readonly string[],
): SiteCertificate {
  const { issuer, host } = received;
  const isRequested = hosts.some(
    (each) => certificateDirectoryOf(each) === host || isUnderWildcard(host, each),
  );
  const hasValidSize = [received.certificate, received.key, received.metadata].every(
    ({ length }) => length > 0 && length <= MAX_CERTIFICATE_FILE_LENGTH,
  );
  if (isSafeDirectoryName(issuer) && isSafeDirectoryName(host) && isRequested && hasValidSize)
    return received;
  const where = JSON.stringify(`${issuer}/${host}`.slice(0, 100));
  throw new CoveyError(
    'invalid',
    `Another node sent the certificate ${where}, which is invalid or was not requested.`,
  );
}
