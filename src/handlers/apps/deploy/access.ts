// Keeps a deploy from widening access wherever there is an evident safe result. The engine's check
// refuses whatever remains.
import { accessOf } from '../../../app/entrances/access.ts';
import type { Widening } from '../../../app/entrances/change.ts';
import { inheritAccess } from '../../../app/entrances/record-change.ts';
import { closeWidenedEntrances } from '../../../app/entrances/safe-settings.ts';
import { userSettingsOf } from '../../../app/model.ts';
import type { AppRecord } from '../../../app/record.ts';
import { assertNodesHaveVersion, reportedPeers } from '../../../cluster/node-support.ts';
import type { Problem } from '../../../lib/problem.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { AdmittedDeploy, DeployDeps, InspectedDeploy, RequestedDeploy } from './stages.ts';

/**
 * Returns the deploy's record with the requested and the inherited rules, and the change to check.
 * @throws CoveyError `refused` if the master cannot report the ports of a protected app's new code
 */
export function admitAccess(
  { gossip }: Pick<DeployDeps, 'gossip'>,
  { operation, spec, old, release, members }: InspectedDeploy,
  record: AppRecord,
): Pick<AdmittedDeploy, 'record' | 'access'> {
  const { protection = record.protection, portProtection = record.port_protection, original } = spec;
  const next = { ...record, protection, port_protection: portProtection };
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
    old: original?.record ?? old,
    next,
    runningRoutes: original ? undefined : release.runningRoutes,
    opens: operation.opens,
    isReplay: spec.target !== undefined || original?.isReplay,
    isCopy: original?.isCopy,
    isCodeOnly: operation.deployScope !== undefined,
  });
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
  const ports = Map.groupBy(closed, ({ entrance }) => entrance).values();
  return {
    ...requested,
    settings,
    fetch: { ...fetch, settings: { ...fetch.settings, settings } },
    keptClosed: [...keptClosed, ...[...ports].flatMap((each) => keptClosedWarning(operation.app, each))],
  };
}

const REASONS: Record<Widening['cause'], string> = {
  restricted: 'it would admit clients that the service rejects now',
  closed: 'that way to the service was closed before',
  private: "it would lead past the rules of the app's sites",
  database: 'it seems to be a database port',
  allowlist:
    "its clients would not pass through HAProxy, which enforces the allowlist of the container's port",
};

/** @param widenings those of one entrance */
function keptClosedWarning(app: string, widenings: readonly Widening[]): Problem[] {
  const [first] = widenings;
  if (first === undefined) return [];
  const { entrance, cause, rulePort } = first;
  const name = widenings.length === 1 ? first.name : entrance.name;
  const publishing = widenings.map(({ port }) => `--publish ${port}`).join(' ');
  const fix = entrance.site
    ? `To serve it, run \`covey domain add ${app} ${shellQuote(name)}\`.`
    : cause === 'allowlist'
      ? `To open it to everyone, run \`covey domain unprotect ${app} ${rulePort}\`, and deploy with \`${publishing}\`.`
      : `To open it, deploy with \`${publishing}\`.`;
  const subject = `${entrance.site ? 'The domain' : 'Port'} ${name} of service ${entrance.service}`;
  const message = `${subject} stays closed, because ${REASONS[cause]}.`;
  return [createWarning('entrance-kept-closed', { subject: name, message, fix })];
}
