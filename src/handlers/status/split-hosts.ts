import { findSharedHosts, isSplit } from '../../app/shared-hosts.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import type { Problem } from '../../lib/problem.ts';

/** Returns a problem for each app that shares a host with an app on another node. */
export function splitHostProblems(apps: readonly Pick<ExistingRecord, 'name' | 'record'>[]): Problem[] {
  return findSharedHosts(apps).flatMap(([host, sharing]) =>
    sharing.flatMap((app) => {
      const others = sharing.filter((each) => isSplit(host, app, each));
      const [other] = others;
      if (other === undefined) return [];
      const { master } = app.record;
      const otherNodes = [...new Set(others.map(({ record }) => record.master))].join(', ');
      return statusProblem('host-split', {
        app: app.name,
        node: master,
        subject: host,
        message:
          `The host ${host} is split between nodes: ${app.name} runs on ${master}, and other apps run on ` +
          `${otherNodes}. Only the apps of one node are reachable at that host.`,
        fix: `Move all apps of ${host} to one node, for example with \`covey move ${app.name} --to ${other.record.master} --same-commit\`.`,
      });
    }),
  );
}
