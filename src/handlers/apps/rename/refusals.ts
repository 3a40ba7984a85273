import { hasProjectPrefix, ownedVolumes, referencedVolumes } from '../../../app/claims.ts';
import { projectOf } from '../../../app/identity.ts';
import type { AppRecord, NamedRecord } from '../../../app/record.ts';
import type { Release } from '../../../app/release.ts';
import { type NameChange, renamedVolume } from '../../../app/rename.ts';
import { assertNewAppName } from '../../../app/settings/name.ts';
import { sharingAppsOf } from '../../../cluster/placement/sharing-apps.ts';
import type { AppRecords } from '../../../cluster/records.ts';
import type { NodeSurvey } from '../../../engine/actions/survey.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';

/** Each preview's record changes in the commit, and a Consul transaction has at most 64 operations. */
const MAX_PREVIEWS = 30;

export const renameRefusedError = (app: string, reason: string, hint: string): CoveyError =>
  new CoveyError('refused', `Cannot rename ${app}: ${reason}.`, { hint });

export const newNameTakenError = (name: string): CoveyError =>
  new CoveyError('conflict', `The app name ${name} is already taken.`, {
    hint: 'Choose a name that differs in its letters or digits, not only in hyphens.',
  });

export const previewsOf = <T extends NamedRecord>(app: string, all: readonly T[]): T[] =>
  all.filter(({ record }) => record.trial?.of === app);

/** @throws CoveyError `invalid`, or `conflict` if another app has the name or its compose project */
export function assertNewNameAllowed({ from, to }: NameChange, records: AppRecords): void {
  try {
    assertNewAppName(to);
  } catch (cause) {
    // The original hint refers to `--name`.
    throw new CoveyError('invalid', asCoveyError(cause).message, {
      cause,
      hint: 'Choose another name with at most 40 lower-case letters, digits and hyphens, without a hyphen at either end.',
    });
  }
  if (to === from)
    throw new CoveyError('invalid', `The app is already named ${to}.`, { hint: 'Choose another name.' });
  if (projectOf(to) === projectOf(from))
    throw renameRefusedError(
      from,
      `${to} has the same compose project, ${projectOf(to)}`,
      `Rename the app to a temporary name first, and then to ${to}.`,
    );
  if ([...records.readable, ...records.unreadable].some(({ name }) => projectOf(name) === projectOf(to)))
    throw newNameTakenError(to);
}

/** Checks that a rename can carry over everything that the record describes. Errors: `refused`. */
export function assertRenamable({ name, record }: NamedRecord, others: readonly NamedRecord[]): void {
  const refuse = (reason: string, hint: string) => renameRefusedError(name, reason, hint);
  if (record.importing)
    throw refuse(
      'its import is not finished',
      'Run the same `covey app import` again to finish it, then rename the app.',
    );
  if (record.trial) throw refuse('it is a preview', `Rename the original app, ${record.trial.of}, instead.`);
  if (record.commit === undefined || !record.outside)
    throw refuse(
      'an older version deployed it, so not all of its volumes are known',
      'Deploy the app again first.',
    );
  if (record.balanced)
    throw refuse(
      'it runs on several nodes',
      'Deploy the app on its master only, rename it, and then add the other nodes again.',
    );
  const project = projectOf(name);
  const network = record.outside.networks.find((each) => !hasProjectPrefix(project, each));
  if (network !== undefined)
    throw refuse(
      `its network ${network} has a fixed name, which ties it to the compose project ${project}`,
      "Remove the network's `name` from the compose file, or declare it with `external: true`. Then deploy the app.",
    );
  const external = record.outside.external.find((each) => each.name.startsWith(`${project}_`));
  if (external) throw fixedVolumeNameError(name, external.name);
  const own = ownedVolumes({ record });
  for (const other of others) {
    const shared = referencedVolumes(other.record).find((volume) => own.includes(volume));
    if (shared !== undefined)
      throw refuse(`${other.name} uses its volume ${shared}`, `Remove the volume from ${other.name} first.`);
  }
  if (previewsOf(name, others).length > MAX_PREVIEWS)
    throw refuse(`it has more than ${MAX_PREVIEWS} previews`, 'Destroy some of the previews first.');
}

/**
 * Checks that no other app uses a network or a container whose name would change.
 * @param app the old name, with the record that the rename would commit
 * @throws CoveyError `refused`
 */
export function assertNotUsedByOthers(
  app: NamedRecord,
  cluster: Parameters<typeof sharingAppsOf>[0],
  isTenant: boolean,
): void {
  const { name } = app;
  const apps = sharingAppsOf(cluster);
  const provided = apps.find((each) => each.name === name)?.provides ?? [];
  const kept = sharingAppsOf(cluster, app)[0]?.provides ?? [];
  const renamed = provided.filter((key) => !kept.includes(key));
  for (const other of apps) {
    const resource = other.uses?.find((key) => renamed.includes(key));
    if (resource === undefined || other.name === name) continue;
    const user = isTenant ? 'another app' : other.name;
    throw renameRefusedError(
      name,
      `${user} uses its ${resource}, which would get another name`,
      `Remove the ${resource} from ${user} first, and add it with its new name after the rename.`,
    );
  }
}

/** The old and the new network exist together until the rename is finished, so they cannot share a subnet. */
export function assertNoFixedSubnet(name: string, { host }: Pick<Release, 'host'>): void {
  if (!host.networks.some(({ subnets }) => subnets?.length)) return;
  throw renameRefusedError(
    name,
    'one of its networks has a fixed subnet',
    'Deploy the app without `ipam`, rename it, and then add `ipam` again.',
  );
}

const fixedVolumeNameError = (app: string, volume: string): CoveyError =>
  renameRefusedError(
    app,
    `the compose file fixes the name of volume ${volume}, which starts with the app's compose project`,
    'Let Compose name the volume: remove its `name` and `external` keys. Then deploy the app.',
  );

/**
 * Checks that the release finds the data of each volume under the new name.
 * @param release the running release, as inspected under the new name
 * @throws CoveyError `refused`
 */
export function assertVolumesRenamable(
  rename: NameChange,
  { old, release, survey }: { old: AppRecord; release: Pick<Release, 'volumes'>; survey: NodeSurvey },
): void {
  const { from } = rename;
  const declared = release.volumes.map(({ full }) => full);
  const fixed = declared.find((volume) => renamedVolume(rename, volume) !== volume);
  if (fixed !== undefined) throw fixedVolumeNameError(from, fixed);
  for (const volume of ownedVolumes({ record: old })) {
    const renamed = renamedVolume(rename, volume);
    if (!declared.includes(renamed))
      throw renameRefusedError(
        from,
        `the app would no longer use the data in volume ${volume}`,
        "Remove the compose project's name from the volume's `name` in the compose file. Then deploy the app.",
      );
    const driver = survey.outsideStore?.[volume]?.driver;
    if (driver !== undefined && old.volumes.includes(volume))
      throw renameRefusedError(from, `volume ${volume} is not on BTRFS yet`, 'Deploy the app again first.');
    if (driver !== undefined && driver !== 'local' && renamed !== volume)
      throw renameRefusedError(
        from,
        `covey cannot copy volume ${volume}, which uses the driver ${driver}`,
        'Move the data to a volume with a fixed `name` that does not start with the compose project.',
      );
  }
}
