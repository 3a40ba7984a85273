import { appNodesOf } from '../../app/definition/balanced.ts';
import { isHoldFinished } from '../../app/hold.ts';
import { isAppStopped } from '../../app/stopped.ts';
import type { Memory } from '../../cluster/memory.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import { hasServiceFaults, lacksQuorum } from '../../cluster/services.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import type { ClusterView } from '../../cluster/view.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import type { Problem } from '../../lib/problem.ts';

const MAX_LISTED_URLS = 3;

export function isHoldingRequests(view: ClusterView, app: string): boolean {
  const hold = view.holds?.get(app);
  return hold !== undefined && !isHoldFinished(hold);
}

/** Whether the app is offline on purpose, is still starting, or has an outage with its own problem. */
export function isSiteFailureExpected(
  app: ExistingRecord,
  view: ClusterView,
  nodes: readonly NodeStatus[],
): boolean {
  const { name, record } = app;
  if (isAppStopped(record) || view.maintenance.has(name) || isHoldingRequests(view, name)) return true;
  const master = nodes.find((node) => node.name === record.master);
  if (!master?.reachable || hasServiceFaults(app, nodes) || lacksQuorum(app, nodes)) return true;
  return (master.containers ?? []).some(
    (each) => each.app === name && !each.oneOff && each.state === 'running' && each.health === 'starting',
  );
}

/**
 * Returns one problem for each app that has failing sites. It has no node and no subject, so that it
 * stays the same problem, with one notification, if more of the app's URLs or nodes fail.
 */
export function failingSiteProblems(
  memory: Pick<Memory, 'view' | 'failingSites'>,
  apps: readonly ExistingRecord[],
  nodes: readonly NodeStatus[],
): Problem[] {
  const allReports = nodes.flatMap(({ name: node = '', reachable }) =>
    reachable ? memory.failingSites(node).map((fact) => ({ ...fact, node })) : [],
  );
  const reportsByApp = Map.groupBy(allReports, ({ app }) => app);
  return apps.flatMap((app) => {
    const reports = (reportsByApp.get(app.name) ?? []).filter(({ node }) =>
      appNodesOf(app.record).includes(node),
    );
    if (reports.length === 0 || isSiteFailureExpected(app, memory.view(), nodes)) return [];
    const failures = [
      ...new Set(reports.flatMap(({ urls }) => urls.map(({ url, cause }) => `${url} (${cause})`))),
    ];
    const subject = failures.length === 1 ? `A site of ${app.name} is` : `Sites of ${app.name} are`;
    const more = failures.length > MAX_LISTED_URLS ? ` and ${failures.length - MAX_LISTED_URLS} more` : '';
    const names = reports.map(({ node }) => node);
    return statusProblem('site-failing', {
      app: app.name,
      message: `${subject} failing on ${names.join(', ')}: ${failures.slice(0, MAX_LISTED_URLS).join(', ')}${more}.`,
      fix: `Run \`covey logs ${app.name} --node ${names[0]}\` to find the cause.`,
    });
  });
}
