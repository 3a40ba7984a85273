// Keeps a deploy from widening access wherever there is an evident safe result. The engine's check
// refuses whatever remains.
import { accessOf } from '../../../app/entrances/access.ts';
import { keptClosedWarnings } from '../../../app/entrances/kept-closed.ts';
import { inheritAccess } from '../../../app/entrances/record-change.ts';
import { closeWidenedEntrances } from '../../../app/entrances/safe-settings.ts';
import { userSettingsOf } from '../../../app/model.ts';
import type { AppRecord } from '../../../app/record.ts';
import { assertNodesHaveVersion, reportedPeers } from '../../../cluster/node-support.ts';
import { assertRulesSupported } from '../../../cluster/rule-support.ts';
import type { AdmittedDeploy, DeployDeps, InspectedDeploy, RequestedDeploy } from './stages.ts';

/**
 * Returns the deploy's record with the requested and the inherited rules, and the change to check.
 * @throws CoveyError `refused` if the master cannot report the ports of a protected app's new code, or a
 * node cannot enforce its new rules
 */
export function admitAccess(
  { gossip }: Pick<DeployDeps, 'gossip'>,
  { operation, spec, old, release, members }: InspectedDeploy,
  record: AppRecord,
): Pick<AdmittedDeploy, 'record' | 'access'> {
  const { original } = spec;
  const { protection, port_protection: portProtection } = record;
  if (
    !release.routes &&
    old &&
    portProtection?.length &&
    old.commit !== record.commit &&
    spec.data.from !== 'replicas'
  ) {
    const master = reportedPeers(gossip, members).filter(({ member }) => member.name === spec.master);
    assertNodesHaveVersion('0.6.0', master, 'A new release of an app with a protected port needs');
  }
  const { record: inherited, change } = inheritAccess({
    // The command asks for its own rules, so the release is compared with the app under those rules.
    old: original?.record ?? (old && { ...old, protection, port_protection: portProtection }),
    next: record,
    runningRoutes: original ? undefined : release.runningRoutes,
    opens: operation.opens,
    isReplay: spec.target !== undefined || original?.isReplay,
    isCopy: original?.isCopy,
    isCodeOnly: operation.deployScope !== undefined,
  });
  assertRulesSupported(reportedPeers(gossip, members), old?.protection, inherited.protection);
  return { record: inherited, access: change };
}

/**
 * Returns the request with settings that leave the release's widened ports and domains closed, or
 * undefined if there are none to close. The release must then be fetched again.
 */
export function withClosedEntrances(
  requested: RequestedDeploy,
  { access, record }: AdmittedDeploy,
): RequestedDeploy | undefined {
  const { fetch, operation, keptClosed = [] } = requested;
  const current = userSettingsOf(requested);
  const safe = current && closeWidenedEntrances(access, accessOf(record), current);
  if (!safe || !fetch.settings) return undefined;
  const { settings, closed } = safe;
  return {
    ...requested,
    settings,
    fetch: { ...fetch, settings: { ...fetch.settings, settings } },
    keptClosed: [...keptClosed, ...keptClosedWarnings(operation.app, closed)],
  };
}
