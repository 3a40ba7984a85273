import type { Memory } from '../../cluster/memory.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import { recordOf } from '../../cluster/view.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import type { Problem } from '../../lib/problem.ts';
import type { ProblemSource } from '../feature.ts';

/** Returns a problem for each site certificate that its master reports as missing or overdue. */
export function siteCertificateProblems(
  memory: Pick<Memory, 'view' | 'faultyCertificates'>,
  nodes: readonly NodeStatus[],
  { now, only }: { now: number; only?: string },
): Problem[] {
  return nodes.flatMap(({ name: node = '', reachable }) =>
    (reachable ? memory.faultyCertificates(node) : [])
      // The report lags behind a move or a destroy by up to a minute.
      .filter(({ app }) => (only ?? app) === app && recordOf(memory.view(), app)?.master === node)
      .map(({ app, host, expiresAt }) => {
        const date = `${new Date(expiresAt).toISOString().slice(0, 19)}Z`;
        const expiry = `${expiresAt <= now ? 'expired' : 'expires'} at ${date} and has not been renewed`;
        const isMissing = expiresAt === 0;
        return statusProblem(isMissing ? 'certificate-missing' : 'certificate-not-renewed', {
          app,
          node,
          subject: host,
          message: `The TLS certificate of ${host} (${app}) ${isMissing ? 'is missing' : expiry}.`,
          fix: `Run \`docker logs covey-caddy\` on ${node} to find the cause.`,
        });
      }),
  );
}

export const certificateProblemSource: ProblemSource = ({ memory, nodes, now }) => [
  siteCertificateProblems(memory, nodes, { now }),
];
