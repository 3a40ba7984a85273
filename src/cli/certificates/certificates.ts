import { Command } from 'commander';
import type { RetryCertificatesReply__Output as RetryReply } from '../../generated/covey/v1/RetryCertificatesReply.ts';
import type { SiteCertificatesReply__Output as ListReply } from '../../generated/covey/v1/SiteCertificatesReply.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { APP_HELP } from '../options.ts';
import { formatTable, formatTitledList, formatUtcTime } from '../output.ts';

const help = `
Shows the certificate that each app's master serves for each HTTPS host, and why
one is missing. covey orders a certificate once the host's DNS records lead to
the cluster.

Examples:
  covey domain certificates
  covey domain certificates shop --retry`;

/** Longer than the peer waits for a master. */
const LIST_TIMEOUT_MS = 60_000;

export function certificatesCommand(): Command {
  return new Command('certificates')
    .description('list the TLS certificates of sites')
    .argument('[app]', `${APP_HELP} (default: all apps)`)
    .option('--retry', 'order the missing certificates now, without waiting for DNS or a backoff')
    .addHelpText('after', help)
    .action(async (app = '', { retry }: { retry?: boolean }, command: Command) => {
      if (retry)
        await callAndPrint(command, clusterMethods.RetryCertificates, { app }, retryText, {
          hasProblems: ({ rateLimited }) => rateLimited.length > 0,
        });
      else
        await callAndPrint(command, clusterMethods.SiteCertificates, { app }, certificatesText, {
          hasProblems: ({ certificates }) => certificates.some(({ problem }) => problem !== ''),
          deadline: LIST_TIMEOUT_MS,
        });
    });
}

function certificatesText({ certificates }: ListReply): string {
  const rows = certificates.map(({ app, host, node, state, issuer, expiresAt }) => [
    app,
    host,
    node,
    state,
    issuer || '-',
    formatUtcTime(expiresAt),
  ]);
  const problems = certificates
    .filter(({ problem }) => problem !== '')
    .map(({ problem, retryAt, detail }) =>
      [problem, retryAt > 0 && `The next attempt is at ${formatUtcTime(retryAt)}.`, detail]
        .filter(Boolean)
        .join(' '),
    );
  const table = formatTable(['APP', 'HOST', 'NODE', 'STATE', 'ISSUER', 'EXPIRES'], rows, 'No HTTPS sites.');
  return problems.length === 0 ? table : `${table}\n\n${formatTitledList('Problems:', problems)}`;
}

function retryText({ hosts, rateLimited }: RetryReply): string {
  const lines = [
    ...hosts.map((host) => `Retrying ${host}. Run \`covey domain certificates\` to see the result.`),
    ...rateLimited.map((host) => `Cannot retry ${host} before its rate limit expires.`),
  ];
  return lines.join('\n') || 'No order is waiting for a retry.';
}
