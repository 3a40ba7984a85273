import { releaseSchema } from '../../../app/release.ts';
import { isSameSettings } from '../../../app/settings/settings.ts';
import type { AppSummary } from '../../../app/settings/summary.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { DeployDeps, InspectedDeploy } from './stages.ts';
import { olderNodes } from './writes-guard.ts';

/**
 * Checks that every node would apply the proxy labels of a new release. A node with version 0.3.0
 * serves the site without them, also after a move or a failover. A release that has run passes, so
 * that the app can still leave a node that is being upgraded.
 * @throws CoveyError `refused`
 */
export async function assertLabelsSupported(deps: DeployDeps, deploy: InspectedDeploy): Promise<void> {
  const { spec, old, commit, settings, members, fetch, release } = deploy;
  if (!settings || spec.target) return;
  if (old?.commit === commit && isSameSettings(old.settings, settings)) return;
  const older = olderNodes(deps, members);
  if (older.length === 0) return;
  const mayHideLabels = older.includes(spec.master) && release.summary?.sites.length;
  const summary = mayHideLabels ? await summaryOnCoordinator(deps, deploy) : release.summary;
  const sites = new Set(summary?.siteLabels.map(({ site }) => site));
  // An older node would also serve a default domain that is withheld because of a label.
  if (
    fetch.settings?.isDefaultDomainNew &&
    summary?.warnings?.some(({ reason }) => reason === 'label-not-applied')
  )
    for (const { host, optional } of settings.domains) if (optional) sites.add(host);
  if (sites.size === 0) return;
  throw new CoveyError(
    'refused',
    `The proxy labels of ${[...sites].join(', ')} need a newer version of covey on ${older.join(', ')}. The site could otherwise become public.`,
    { hint: 'Finish the upgrade of the cluster, and deploy again.' },
  );
}

/** Inspects a temporary copy of the release on this node, because an older master reports no labels. */
async function summaryOnCoordinator(
  { node }: DeployDeps,
  { operation, spec, fetch, commit }: InspectedDeploy,
): Promise<AppSummary | undefined> {
  const { folder, project } = fetch;
  const copy = { ...fetch, commit, from: spec.master };
  const title = `fetch the release from ${spec.master}`;
  try {
    await operation.prepare(node, title, copy);
    const inspect = { kind: 'inspect', folder, project, commit, listsProblems: true } as const;
    return releaseSchema.parse(await operation.prepare(node, 'read the proxy labels', inspect)).summary;
  } finally {
    await operation.forget(node, title, copy);
  }
}
