import { appModelOf } from '../../../app/model.ts';
import { sharingAppsOf } from '../../../cluster/placement/sharing-apps.ts';
import { statusProblem } from '../../../cluster/status-reasons.ts';
import type { NodeStatus } from '../../../generated/covey/v1/NodeStatus.ts';
import type { Problem } from '../../../lib/problem.ts';
import {
  dependsOn,
  divergingPartnersOf,
  joinCommand,
  linkAdvice,
  type SharingApp,
  separatedPartnersOf,
  sharingGroups,
} from '../../../placement/sharing.ts';
import type { ProblemSource } from '../../feature.ts';

/** Reports apps that share a resource of one node but run apart, or would after a failover. */
export const separationProblemSource: ProblemSource = ({ apps, nodes }) => {
  const reachable = new Set(nodes.flatMap(({ name, reachable }) => (reachable ? [name] : [])));
  // An app whose master is down has its own problem, and cannot be moved.
  const running = sharingAppsOf({ apps, nodes })
    .filter(({ master }) => reachable.has(master))
    .map((app) => ({ ...app, slave: reachable.has(app.slave) ? app.slave : '' }));
  const withSettings = new Set(
    apps.flatMap(({ name, record }) => (appModelOf(record).isPlacedByCovey ? [name] : [])),
  );
  const problems = sharingGroups(running).flatMap((group) => {
    const anchor = anchorOf(group, nodes);
    return group.flatMap((app) => (anchor ? problemsOf(app, { anchor, group, withSettings }) : []));
  });
  return [...Map.groupBy(problems, ({ reason }) => reason).values()];
};

/**
 * Returns the app whose nodes the others should join. All advice for a group leads to these nodes,
 * so that following it never separates other apps for good.
 */
function anchorOf(group: readonly SharingApp[], nodes: readonly NodeStatus[]): SharingApp | undefined {
  const rankOf = ({ master, slave, provides = [] }: SharingApp): number[] => {
    const together = group.filter((each) => each.master === master);
    return [
      Number(!nodes.some(({ name, cordon }) => name === master && cordon)),
      together.filter((each) => each.provides?.length).length,
      together.length,
      slave ? together.filter((each) => each.slave === slave).length : 0,
      provides.length,
    ];
  };
  const ranked = group.map((app) => ({ app, rank: rankOf(app) }));
  return ranked.toSorted(
    (one, other) => other.rank.map((value, at) => value - (one.rank[at] ?? 0)).find(Boolean) ?? 0,
  )[0]?.app;
}

function problemsOf(
  app: SharingApp,
  context: { anchor: SharingApp; group: readonly SharingApp[]; withSettings: ReadonlySet<string> },
): Problem[] {
  const { anchor, group, withSettings } = context;
  const command = joinCommand(app, anchor);
  if (app.master === anchor.master) {
    const [partner] = app.slave === anchor.slave ? [] : divergingPartnersOf(app, group);
    if (partner === undefined) return [];
    const { other, resource } = partner;
    return [
      statusProblem('failover-separates', {
        app: app.name,
        node: app.slave,
        message: `${app.name} shares the ${resource} with ${other.name}, but they would fail over to different nodes: ${app.slave} and ${other.slave}.`,
        fix: `Run \`${command}\`.${linkAdvice(resource)}`,
      }),
    ];
  }
  const [partner] = separatedPartnersOf(app, group);
  if (partner === undefined) return [];
  const { other, resource } = partner;
  // Operators have placed apps without settings themselves, perhaps on a network that every node has.
  const mayBeIntended =
    !dependsOn(app, other) &&
    !dependsOn(other, app) &&
    ![app, other].some(({ name }) => withSettings.has(name));
  return [
    statusProblem(mayBeIntended ? 'apps-apart' : 'apps-separated', {
      app: app.name,
      node: app.master,
      message: `${app.name} on ${app.master} and ${other.name} on ${other.master} cannot share the ${resource}, because it does not span nodes.`,
      fix: `Run \`${command}\`. If the apps do not need each other, remove the ${resource} from a compose file.${linkAdvice(resource)}`,
    }),
  ];
}
