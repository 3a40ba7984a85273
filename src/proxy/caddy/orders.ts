import { isIP } from 'node:net';
import { z } from 'zod';
import { isJsonObject } from '../../lib/json.ts';
import { isWildcardHost, wildcardFor } from '../../render/wildcards.ts';
import type { CaddyConfig } from './config-schema.ts';
import { hostsOfRoute } from './wildcards.ts';

const automationPolicy = z.looseObject({
  subjects: z.array(z.string()).optional(),
  on_demand: z.boolean().optional(),
  get_certificate: z.unknown().optional(),
  issuers: z
    .array(
      z.looseObject({
        module: z.string(),
        ca: z.string().optional(),
        challenges: z.looseObject({ dns: z.unknown().optional() }).optional(),
      }),
    )
    .optional(),
});

const tlsApp = z.looseObject({
  certificates: z
    .looseObject({ automate: z.array(z.string()).optional(), load_files: z.unknown().optional() })
    .optional(),
  automation: z.looseObject({ policies: z.array(automationPolicy).optional() }).optional(),
});

const connectionPolicies = z.array(
  z.looseObject({
    certificate_selection: z.unknown().optional(),
    match: z.looseObject({ sni: z.array(z.string()).optional() }).optional(),
  }),
);

const automaticHttps = z.looseObject({ skip_certificates: z.array(z.string()).optional() });

/** Caddy does not use a public CA for these names. */
const INTERNAL_HOST = /(?:^|\.)localhost$|\.(?:local|internal|home\.arpa|ts\.net)$/;

/** The exact hosts of a configuration's HTTPS sites, by the source of their certificates. */
export interface HttpsHosts {
  /** The cluster's ACME CA validates these by connecting to them. */
  ordered: string[];
  /** The sites of these hosts load certificate files. */
  withFiles: string[];
  /** These use the internal CA, another CA, a DNS challenge or on-demand certificates. */
  others: string[];
}

/**
 * @param tlsServers the names of the servers that accept TLS connections
 * @param ca the cluster's ACME directory, or undefined for Caddy's default issuers
 */
export function httpsHostsOf(
  { apps }: CaddyConfig,
  tlsServers: readonly string[],
  ca: string | undefined,
): HttpsHosts {
  const servers = tlsServers.flatMap((name) => apps?.http?.servers[name] ?? []);
  const { certificates, automation } = tlsApp.parse(apps?.tls ?? {});
  const policies = automation?.policies ?? [];
  const bySubject = new Map(
    policies.flatMap((policy) => (policy.subjects ?? ['']).map((subject) => [subject, policy] as const)),
  );
  const withFiles = new Set(
    servers
      .flatMap((server) => connectionPolicies.parse(server.tls_connection_policies ?? []))
      .flatMap((policy) => (policy.certificate_selection ? (policy.match?.sni ?? []) : [])),
  );
  const automated = new Set(certificates?.automate);

  function sourceOf(host: string): keyof HttpsHosts {
    if (withFiles.has(host)) return 'withFiles';
    // Only Caddy can tell whether a file of the same app covers the host (`withManagedCertificates`).
    if (certificates?.load_files !== undefined && !automated.has(host)) return 'withFiles';
    if (INTERNAL_HOST.test(host) || isIP(host.replace(/^\[|\]$/g, '')) !== 0) return 'others';
    const policy = bySubject.get(host) ?? bySubject.get(wildcardFor(host)) ?? bySubject.get('');
    return policy === undefined || usesClusterCa(policy, ca) ? 'ordered' : 'others';
  }

  const hosts = new Set(servers.flatMap(({ routes }) => routes.flatMap(hostsOfRoute)));
  const exact = [...hosts].filter((host) => !isWildcardHost(host));
  const { ordered = [], withFiles: files = [], others = [] } = Object.groupBy(exact, sourceOf);
  return { ordered, withFiles: files, others };
}

function usesClusterCa(policy: z.output<typeof automationPolicy>, ca: string | undefined): boolean {
  if (policy.on_demand || policy.get_certificate !== undefined) return false;
  const [issuer] = policy.issuers ?? [];
  if (issuer === undefined) return true;
  return issuer.module === 'acme' && issuer.ca === ca && issuer.challenges?.dns === undefined;
}

/**
 * Overrides the hosts for which Caddy manages a certificate.
 * @param hosts.skipped keep their sites, but Caddy orders nothing for them
 * @param hosts.forced get their own certificate even if a loaded one covers them
 */
export function withManagedHosts(
  config: CaddyConfig,
  { skipped, forced }: { skipped: readonly string[]; forced: readonly string[] },
): CaddyConfig {
  const http = config.apps?.http;
  if (http === undefined || skipped.length + forced.length === 0) return config;
  const tls = tlsApp.parse(config.apps?.tls ?? {});
  const automate = new Set([...(tls.certificates?.automate ?? []), ...forced]);
  for (const host of skipped) automate.delete(host);
  // A site with a `tls` directive is also in the loopback server for challenges.
  const servers = Object.entries(http.servers).map(([name, server]) => {
    const before = automaticHttps.parse(server.automatic_https ?? {});
    const skip_certificates = [...(before.skip_certificates ?? []), ...skipped];
    return [name, { ...server, automatic_https: { ...before, skip_certificates } }];
  });
  const apps = {
    ...config.apps,
    http: { ...http, servers: Object.fromEntries(servers) },
    tls: { ...tls, certificates: { ...tls.certificates, automate: [...automate] } },
  };
  return { ...config, apps };
}

/** Makes Caddy also write the errors of its orders to a file, as its container sees it. */
export function withOrderLog(config: CaddyConfig, filename: string): CaddyConfig {
  const logging = isJsonObject(config.logging) ? config.logging : {};
  const log = {
    writer: { output: 'file', filename, roll_size_mb: 1, roll_keep: 1 },
    encoder: { format: 'json' },
    level: 'ERROR',
    include: ['tls.obtain'],
  };
  const logs = { ...(isJsonObject(logging.logs) ? logging.logs : {}), 'covey-orders': log };
  return { ...config, logging: { ...logging, logs } };
}
