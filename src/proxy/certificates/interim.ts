import { domainToASCII } from 'node:url';
import { z } from 'zod';
import type { CaddyConfig } from '../caddy/config-schema.ts';
import type { KeyPair } from './x509.ts';

/**
 * The fields of Caddy's `tls` app that this module uses: the issuers and the loaded certificates.
 */
const tlsApp = z.looseObject({
  certificates: z
    .looseObject({
      automate: z.array(z.string()).default([]),
      load_pem: z.array(z.unknown()).default([]),
    })
    .optional(),
  automation: z
    .looseObject({
      policies: z
        .array(
          z.looseObject({
            subjects: z.array(z.string()).default([]),
            issuers: z.array(z.looseObject({ module: z.string(), ca: z.string().optional() })).default([]),
          }),
        )
        .default([]),
    })
    .optional(),
});

/** A certificate that a site serves while Caddy obtains a new one. */
export interface InterimCertificate extends KeyPair {
  /** The name that Caddy manages the certificate under: a host or a wildcard. */
  name: string;
}

/**
 * Returns a function that checks whether Caddy's internal CA `local` is the only issuer for a name.
 */
export function internalIssuerMatcher(config: CaddyConfig): (name: string) => boolean {
  const policies = (tlsOf(config).automation?.policies ?? []).map(({ subjects, issuers }) => ({
    covers: coverage(subjects),
    isInternal:
      issuers.length > 0 &&
      issuers.every(({ module, ca = 'local' }) => module === 'internal' && ca === 'local'),
  }));
  // Caddy uses the first matching policy.
  return (name) => policies.find(({ covers }) => covers(name))?.isInternal ?? false;
}

/**
 * Adds the certificates as loaded ones. Caddy then drops its managed certificates for these names
 * and obtains no new ones.
 * @param extra a harmless certificate to append to each chain. Caddy would mistake an identical
 * chain for its managed one.
 */
export function withInterimCertificates(
  config: CaddyConfig,
  interim: readonly InterimCertificate[],
  extra: string,
): CaddyConfig {
  const names = new Set(interim.map(({ name }) => name));
  const pairs = interim.map(({ certificate, key }) => ({
    certificate: `${certificate.trim()}\n${extra}`,
    key,
  }));
  return withCertificates(config, pairs, (automate) => automate.filter((each) => !names.has(ascii(each))));
}

/** Like `withInterimCertificates`, but Caddy also obtains its own certificates for the names. */
export function withInterimAndManaged(
  config: CaddyConfig,
  interim: readonly InterimCertificate[],
  extra: string,
): CaddyConfig {
  const names = interim.map(({ name }) => name);
  return withCertificates(withInterimCertificates(config, interim, extra), [], (automate) => [
    ...automate,
    ...names,
  ]);
}

function withCertificates(
  config: CaddyConfig,
  pairs: readonly KeyPair[],
  automated: (names: readonly string[]) => readonly string[],
): CaddyConfig {
  const tls = tlsOf(config);
  const { certificates } = tls;
  const changed = {
    ...certificates,
    load_pem: [...(certificates?.load_pem ?? []), ...pairs],
    automate: automated(certificates?.automate ?? []),
  };
  return { ...config, apps: { ...config.apps, tls: { ...tls, certificates: changed } } };
}

function tlsOf({ apps }: CaddyConfig): z.output<typeof tlsApp> {
  return tlsApp.parse(apps?.tls ?? {});
}

/** Matches names as Caddy does: an empty list covers all names, and `*` stands for one label. */
function coverage(subjects: readonly string[]): (name: string) => boolean {
  const exact = new Set(subjects.map(ascii));
  const patterns = [...exact].filter((each) => each.includes('*')).map((each) => each.split('.'));
  return (name) => {
    if (exact.size === 0 || exact.has(name)) return true;
    const labels = name.split('.');
    return patterns.some(
      (pattern) =>
        pattern.length === labels.length &&
        pattern.every((label, index) => label === '*' || label === labels[index]),
    );
  };
}

/**
 * Converts a name to the ASCII form that certificates use. A name that is not a valid host, such as
 * a Caddy wildcard, is only converted to lower case.
 */
function ascii(name: string): string {
  return domainToASCII(name) || name.toLowerCase();
}
