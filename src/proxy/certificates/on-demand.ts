import { createServer } from 'node:http';
import { join } from 'node:path';
import { z } from 'zod';
import { DAY_MS } from '../../lib/durations.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { writeIfChanged } from '../../lib/files.ts';
import { createLogFilter } from '../../lib/log-filter.ts';
import type { Logger } from '../../lib/logger.ts';
import { loadState, logStateLoss } from '../../lib/state-file.ts';
import { PROBE_LABEL, wildcardFor } from '../../render/wildcards.ts';
import { listenForProxy } from '../socket-server.ts';

/**
 * The number of new hosts under wildcards that may get a certificate, per registered domain. Let's
 * Encrypt issues 50 per week, so clients that request random hosts leave 20 for ordinary sites.
 */
export const NEW_HOSTS_PER_WEEK = 30;
const WEEK_MS = 7 * DAY_MS;

/** The hosts that were approved, each with the time in unix milliseconds. */
const approvalsSchema = z.array(z.object({ host: z.string(), at: z.number() }));

/** Matches a first label that a public CA accepts. */
const VALID_LABEL = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\./;

/** Returns the last two labels of a host, or three under a suffix such as `co.uk`. */
function registeredDomainOf(host: string): string {
  const labelCount = /\.(?:com?|org|net|gov|edu|ac)\.[a-z]{2}$/.test(host) ? 3 : 2;
  return host.split('.').slice(-labelCount).join('.');
}

/** Decides whether Caddy may order a certificate for a host that has none. */
export type CertificatePermission = (host: string) => Promise<boolean>;

/** Approves the hosts of sites, and a limited number of new hosts under their wildcards. */
export async function createCertificatePermission(deps: {
  /** The directory of the peer's state files. */
  state: string;
  /** Returns the hosts and wildcards of all sites. */
  hosts: () => readonly string[];
  logger: Logger;
  now?: () => number;
}): Promise<CertificatePermission> {
  const { logger, now = Date.now } = deps;
  const path = join(deps.state, 'on-demand-hosts.json');
  const loss = logStateLoss(logger, 'the weekly limit on certificates under wildcards starts again');
  let approvals = (await loadState(path, { schema: approvalsSchema, loss })) ?? [];
  let saving: Promise<unknown> = Promise.resolve();
  const logFilter = createLogFilter();
  return async (host) => {
    if (!VALID_LABEL.test(host)) return false;
    const hosts = deps.hosts();
    if (hosts.includes(host)) return true;
    if (!hosts.includes(wildcardFor(host)) || host.startsWith(`${PROBE_LABEL}.`)) return false;
    approvals = approvals.filter(({ at }) => now() - at < WEEK_MS);
    if (approvals.some((approval) => approval.host === host)) return true;
    const domain = registeredDomainOf(host);
    const used = approvals.filter((approval) => registeredDomainOf(approval.host) === domain);
    if (used.length >= NEW_HOSTS_PER_WEEK) {
      if (logFilter.isNew(`${domain} ${used[0]?.at}`))
        logger.warn(
          { hint: 'Add the host to the app as a domain, or supply a wildcard certificate with `tls`.' },
          `Cannot order a certificate for ${host}: ${NEW_HOSTS_PER_WEEK} new hosts under ${domain} were approved in the last 7 days.`,
        );
      return false;
    }
    approvals.push({ host, at: now() });
    // The limit still applies in memory if the file cannot be written.
    saving = saving
      .then(() => writeIfChanged(path, JSON.stringify(approvals)))
      .catch((thrown) => logger.error(`Cannot save ${path}: ${asCoveyError(thrown).message}`));
    await saving;
    return true;
  };
}

/**
 * Serves Caddy's requests `GET /?domain=HOST`, with 200 to approve and 403 to deny.
 * @throws CoveyError `unavailable` if the socket cannot be created
 */
export async function serveCertificatePermission(
  isAllowed: CertificatePermission,
  socket: string,
): Promise<{ close(): Promise<void> }> {
  const server = createServer((request, response) => {
    const host = URL.parse(request.url ?? '', 'http://covey')?.searchParams.get('domain') ?? '';
    isAllowed(host.toLowerCase()).then(
      (allowed) => response.writeHead(allowed ? 200 : 403).end(),
      (thrown) => response.writeHead(500).end(asCoveyError(thrown).message),
    );
  });
  return await listenForProxy(server, socket, 'wildcard hosts');
}
