import { type OutsideResource, outsideResourcesIn } from '../../../app/definition/host-needs.ts';
import { projectOf } from '../../../app/identity.ts';
import { ifAvailable } from '../../../cluster/memory.ts';
import { sharingAppsOf } from '../../../cluster/placement/sharing-apps.ts';
import { surveyResult } from '../../../engine/actions/survey.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { Problem } from '../../../lib/problem.ts';
import {
  companionsOf,
  joinCommand,
  linkAdvice,
  resourceKey,
  type SharingApp,
  separatedPartnersOf,
  separationWarnings,
} from '../../../placement/sharing.ts';
import { checkProposedSlave, chooseWithReadySlave } from '../standby/slave-check.ts';
import type { AdmittedDeploy, DeployDeps, ReleaseSpec } from './stages.ts';

const usesOf = ({ release }: AdmittedDeploy): OutsideResource[] => outsideResourcesIn(release.host);

/** Returns the app as the deploy will leave it, and all apps including that one. */
function sharingOf(
  { memory }: Pick<DeployDeps, 'memory'>,
  deploy: AdmittedDeploy,
): { app: SharingApp; apps: SharingApp[] } {
  const { spec, others, record } = deploy;
  const { name } = spec.identity;
  const nodes = ifAvailable(() => memory.nodes()) ?? [];
  const apps = sharingAppsOf({ apps: others, nodes }, { name, record, uses: usesOf(deploy) });
  return { app: apps[0] as SharingApp, apps };
}

/** Returns the resources that do not exist on a node. */
async function missingOn(
  node: string,
  { operation, spec }: AdmittedDeploy,
  required: readonly OutsideResource[],
): Promise<string[]> {
  const { name } = spec.identity;
  const query = { name, project: projectOf(name), volumes: [], replicas: false, required: [...required] };
  const result = await operation.prepare(node, 'check the external resources', { kind: 'survey', ...query });
  return (surveyResult.parse(result).missing ?? []).map(resourceKey);
}

/**
 * Chooses the app's nodes again, because only the release shows what the app shares with other apps
 * and needs from its node. Returns undefined if the nodes stay the same.
 */
export async function reconsiderNodes(
  deps: Pick<DeployDeps, 'memory'>,
  deploy: AdmittedDeploy,
): Promise<Pick<ReleaseSpec, 'master' | 'slave'> | undefined> {
  const { operation, spec, old, record, release } = deploy;
  const { chooseNodes } = spec;
  if (!chooseNodes) return undefined;
  const { app, apps } = sharingOf(deps, deploy);
  const companions = companionsOf(app.name, apps);
  const provided = apps.flatMap(({ provides = [] }) => provides);
  const required = old ? [] : usesOf(deploy).filter((each) => !provided.includes(resourceKey(each)));
  const isNewSlave = (node: string) => node !== '' && node !== old?.slave && node !== old?.master;
  if (companions.length === 0 && required.length === 0 && !isNewSlave(spec.slave)) return undefined;
  const unpreparedNodes: string[] = [];
  for (const { name = '', reachable, witness } of required.length > 0 ? deps.memory.nodes() : [])
    if (reachable && !witness && (await missingOn(name, deploy, required)).length > 0)
      unpreparedNodes.push(name);
  const { master, slave } = await chooseWithReadySlave(
    (blockedSlaves) => chooseNodes({ companions, unpreparedNodes, blockedSlaves }),
    async (nodes) => {
      if (!isNewSlave(nodes.slave)) return false;
      const proposed = { name: app.name, record: { ...record, master: nodes.master }, needs: release.host };
      return (await checkProposedSlave(operation, nodes.slave, proposed)) !== undefined;
    },
  );
  return master === spec.master && slave === spec.slave ? undefined : { master, slave };
}

/**
 * Checks that the master has the networks and volumes of the other apps that the release uses.
 * Creating them there, as the general check advises, would cut the app off from those apps.
 * @throws CoveyError `refused`
 */
export async function assertProvidersPresent(
  deps: Pick<DeployDeps, 'memory'>,
  deploy: AdmittedDeploy,
  kinds: readonly OutsideResource['kind'][] = ['network', 'volume'],
): Promise<void> {
  const { spec, old, live, release } = deploy;
  // As in `hostNeeds`: update.sh may create them.
  if (spec.update && release.hasUpdateScript) return;
  const { app, apps } = sharingOf(deps, deploy);
  const elsewhere = separatedPartnersOf(app, apps).map(({ other }) => other);
  const providerOf = (key: string) => elsewhere.find(({ provides }) => provides?.includes(key));
  const required = usesOf(deploy).filter(
    (each) => kinds.includes(each.kind) && providerOf(resourceKey(each)),
  );
  const [missing = ''] = required.length > 0 ? await missingOn(spec.master, deploy, required) : [];
  const provider = providerOf(missing);
  if (provider === undefined) return;
  const slave = live.includes(app.slave) ? app.slave : '';
  const moveProvider = live.includes(provider.master)
    ? `First run \`${joinCommand(provider, { master: app.master, slave })}\``
    : `First fail over or move ${provider.name} to ${app.master}`;
  throw new CoveyError(
    'refused',
    `${app.name} cannot run on ${app.master}: it uses the ${missing} of ${provider.name}, which is on ${provider.master}.`,
    {
      hint: `${moveProvider}${old ? '' : `, or deploy with \`--master ${provider.master}\``}.${linkAdvice(missing)}`,
      reason: 'provider-elsewhere',
    },
  );
}

/** Warns about the apps from which the deploy separates the app, now or in a failover. */
export function deploySeparationWarnings(
  deps: Pick<DeployDeps, 'memory'>,
  deploy: AdmittedDeploy,
): Problem[] {
  const { old, live } = deploy;
  const { app, apps } = sharingOf(deps, deploy);
  return separationWarnings(app, old && { master: old.master, slave: old.slave ?? '' }, apps, live);
}
