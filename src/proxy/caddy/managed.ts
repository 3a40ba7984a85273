import { z } from 'zod';
import type { CaddyConfig } from './config-schema.ts';

/**
 * The certificates that sites load from files, and the hosts for which Caddy obtains one
 * regardless.
 */
const tlsApp = z.looseObject({
  certificates: z.strictObject({
    load_files: z.array(z.unknown()),
    automate: z.array(z.string()).default([]),
  }),
});

/**
 * A server with sites that load their own certificates. A site's logger name starts with the name
 * of its app (`render/caddy.ts`).
 */
const serverWithCertificates = z.looseObject({
  tls_connection_policies: z.array(
    z.looseObject({
      certificate_selection: z.unknown().optional(),
      match: z.looseObject({ sni: z.array(z.string()).default([]) }).default({ sni: [] }),
    }),
  ),
  logs: z.looseObject({ logger_names: z.record(z.string(), z.array(z.string())) }),
});

/**
 * Makes Caddy obtain certificates for all apps that load none. Caddy skips a host that a loaded
 * certificate covers, so one app's certificate for `*.example.com`, possibly self-signed, would be
 * served for all other apps in that domain. Within one app, Caddy's behavior is unchanged.
 */
export function withManagedCertificates(config: CaddyConfig): CaddyConfig {
  const { data: tls } = tlsApp.safeParse(config.apps?.tls);
  if (tls === undefined) return config;
  const others = Object.values(config.apps?.http?.servers ?? {}).flatMap((server) => {
    const { data } = serverWithCertificates.safeParse(server);
    return data ? hostsToManage(data) : [];
  });
  const automate = [...new Set([...tls.certificates.automate, ...others])];
  if (automate.length === 0) return config;
  const certificates = { ...tls.certificates, automate };
  return { ...config, apps: { ...config.apps, tls: { ...tls, certificates } } };
}

/** Returns the hosts of the apps that load no certificate. */
function hostsToManage({
  tls_connection_policies: policies,
  logs,
}: z.output<typeof serverWithCertificates>): string[] {
  const hosts = Object.entries(logs.logger_names).map(([host, [logger = '']]) => ({
    host,
    app: logger.replace(/\/.*/s, ''),
  }));
  const hostsWithCertificate = policies.flatMap((policy) =>
    policy.certificate_selection ? policy.match.sni : [],
  );
  const appsWithCertificate = new Set(
    hosts.flatMap(({ host, app }) => (hostsWithCertificate.includes(host) ? [app] : [])),
  );
  return hosts.flatMap(({ host, app }) => (appsWithCertificate.has(app) ? [] : [host]));
}
