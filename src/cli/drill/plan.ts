import { formatSize } from '../../lib/bytes.ts';
import type { Drill, DrillPhase } from '../../workflows/drill-plan.ts';
import { formatTable, sanitizeLine } from '../output.ts';

/** Formats the plan of a drill: the load, the nodes that it goes through, and the steps. */
export function formatDrillPlan({ app, sites, rate, nodes, phases }: Drill): string {
  const through = joinWithAnd(nodes.map(({ node }) => node));
  return [
    `${sanitizeLine(app)}: send ${rate} requests per second to ${joinWithAnd(sites.map(sanitizeLine))} through ${through} during these steps:`,
    ...phases.map((phase, index) => `${String(index + 1).padStart(4)}  ${stepTitle(phase)}`),
  ].join('\n');
}

/** Formats the request statistics of each phase, and the details of the first failures. */
export function formatDrillReport({ before, phases, all, nodes, failures }: Drill): string {
  const titles = ['PHASE', 'REQUESTS', 'FAILED', 'RETRIED', 'P99', 'LONGEST', 'OPERATION', 'SENT'];
  const cells = ({ requests, failed, retried, p99Ms, longestMs }: Drill['all']) => [
    ...[`${requests}`, `${failed}`, `${retried}`, seconds(p99Ms), seconds(longestMs)],
  ];
  const rows = phases.map((phase) => {
    const { state, operationMs, sentBytes } = phase;
    const name =
      state === 'done'
        ? rowTitle(phase)
        : `${rowTitle(phase)} (${state === 'failed' ? 'failed' : 'not done'})`;
    return [name, ...cells(phase), seconds(operationMs), formatSize(sentBytes)];
  });
  const byNode = nodes.map(({ node, requests, failed }) => [node, `${requests}`, `${failed}`]);
  const failureRows = failures.map(({ atMs, phase, node, way, problem }) => [
    ...[seconds(atMs), phase, node, way, problem],
  ]);
  return [
    formatTable(titles, [['before', ...cells(before)], ...rows, ['all', ...cells(all)]], ''),
    ...(all.failed === 0
      ? []
      : [
          formatTable(['THROUGH', 'REQUESTS', 'FAILED'], byNode, ''),
          formatTable(['AT', 'PHASE', 'THROUGH', 'BY', 'WHAT CAME'], failureRows, ''),
        ]),
    verdict(all),
  ].join('\n\n');
}

function verdict({ requests, failed }: Drill['all']): string {
  if (requests === 0) return 'No requests were sent.';
  return failed === 0 ? 'No request failed.' : `${failed} of ${requests} requests failed.`;
}

const stepTitle = (step: DrillPhase): string =>
  step.phase === 'redeploy' ? `redeploy on ${step.master}` : rowTitle(step);

const rowTitle = ({ phase, master }: DrillPhase): string =>
  phase === 'redeploy' ? 'redeploy' : `${phase === 'there' ? 'move to' : 'move back to'} ${master}`;

const seconds = (ms: number): string => (ms < 1000 ? `${ms} ms` : `${(ms / 1000).toFixed(1)} s`);

/** Joins words as `a`, `a and b` or `a, b and c`. */
function joinWithAnd(words: readonly string[]): string {
  const last = words.at(-1) ?? '';
  return words.length < 2 ? last : `${words.slice(0, -1).join(', ')} and ${last}`;
}
