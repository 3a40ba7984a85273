import type { Release, ReleaseVolume } from '../../app/release.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import { REMOVED_LABEL } from '../../volumes/snapshot-name.ts';
import type { NodeSurvey } from '../actions/survey.ts';
import type { PlanBuilder } from '../plan.ts';
import type { DeployBase, DeployInput, FullReplacementInput, StopFirstInput } from './deploy-input.ts';

// Docker ignores the declared driver and options if a volume of that name exists already. These
// functions compare a release's volumes with what Docker really has.

/** Returns the volumes that the release declares as replicated and that a node has elsewhere. */
function misplacedOn(survey: NodeSurvey | undefined, { release }: DeployBase): ReleaseVolume[] {
  return release.volumes.filter(({ full, replicated }) => replicated && survey?.outsideStore?.[full]);
}

/** Returns the volumes whose data this deploy copies from Docker's `local` driver to the store. */
export function volumesToImport(input: StopFirstInput): ReleaseVolume[] {
  const hiding = volumesHidingReplicas(input);
  return misplacedOn(input.survey, input).filter(({ full }) => !hiding.includes(full));
}

/** Returns the `local` volumes that Docker would mount instead of the replicas in a takeover. */
function volumesHidingReplicas(input: StopFirstInput): string[] {
  const { existing, record, data, survey } = input;
  if (data.from !== 'replicas' || !existing || existing.record.master === record.master) return [];
  return misplacedOn(survey, input)
    .map(({ full }) => full)
    .filter((full) => existing.record.volumes.includes(full) && survey.outsideStore?.[full]?.isPlain);
}

/**
 * Adds the step that saves and removes those volumes, and returns their names. A move is refused
 * instead, but a takeover cannot wait for an operator.
 */
export function addHidingVolumeRemoval(steps: PlanBuilder, input: StopFirstInput): string[] {
  const names = volumesHidingReplicas(input);
  if (names.length === 0) return names;
  steps.add(input.record.master, 'save and remove the local volumes that hide the replicas', {
    kind: 'import',
    project: input.identity.project,
    volumes: names.map((name) => ({ name, copyOnWrite: true })),
    label: REMOVED_LABEL,
    snapshotOnly: true,
  });
  return names;
}

/** @throws CoveyError `refused` if the release would run on other storage than it declares */
export function assertVolumeDrivers(input: StopFirstInput): void {
  const { identity, existing, record, release, survey, oldSurvey } = input;
  const { master } = record;
  const oldMaster = existing?.record.master ?? master;
  const [unmovable] = misplacedOn(oldSurvey, input);
  if (unmovable)
    throw new CoveyError(
      'refused',
      `Volume ${unmovable.full} cannot move: its data on ${oldMaster} is not on BTRFS yet.`,
      {
        hint: `Deploy ${identity.name} on ${oldMaster} first, which copies the data to BTRFS. Then move the app.`,
      },
    );
  for (const { full } of volumesToImport(input)) {
    if (oldMaster !== master)
      throw new CoveyError(
        'refused',
        `${master} has another Docker volume named ${full}, which would hide the app's data.`,
        {
          hint: `Save any data that you need from that volume. Then delete it with \`docker volume rm ${full}\` on ${master}, and try again.`,
        },
      );
    if (!survey.outsideStore?.[full]?.isPlain)
      throw new CoveyError(
        'refused',
        `Volume ${full} cannot change to the BTRFS driver: its data is on storage that covey cannot read.`,
        {
          hint: 'Declare the BTRFS volume under another name, mount both volumes, and copy the data. See "Change the driver of a volume" in docs/reference/volumes.md.',
        },
      );
  }
  // An earlier version may have created a preview's volume with the live app's options.
  const shared = release.volumes.find((volume) => hasOtherOptions(volume, survey));
  if (record.trial && shared)
    throw new CoveyError(
      'refused',
      `The preview's volume ${shared.full} has \`driver_opts\` that may point to live data.`,
      {
        hint: `Run \`covey app destroy ${identity.name}\` to delete the preview, then create it again.`,
      },
    );
}

function hasOtherOptions({ full, optionsDigest }: ReleaseVolume, { outsideStore }: NodeSurvey): boolean {
  const found = outsideStore?.[full];
  return found !== undefined && found.optionsDigest !== optionsDigest;
}

/** Adds the check that runs before the app is stopped. */
export function addVolumeImportCheck(steps: PlanBuilder, input: FullReplacementInput): void {
  const action = importAction(input);
  if (action.volumes.length === 0) return;
  const title = 'check that the local volumes can be copied';
  steps.add(input.record.master, title, { ...action, checkOnly: true }, 'check');
}

/** Adds the copy itself. The app must be stopped by then. */
export function addVolumeImport(steps: PlanBuilder, input: FullReplacementInput): void {
  const action = importAction(input);
  if (action.volumes.length > 0) steps.add(input.record.master, 'copy the local volumes to BTRFS', action);
}

function importAction(input: FullReplacementInput) {
  const volumes = volumesToImport(input).map(({ full, noCopyOnWrite }) => ({
    name: full,
    copyOnWrite: !noCopyOnWrite,
  }));
  const label = `from-local-${input.now.toString(36)}`;
  return { kind: 'import', project: input.identity.project, volumes, label } as const;
}

/** Returns the mounts, each as `service:/path`, for which the app's settings provide no volume. */
export function withoutNamedMounts(mounts: readonly string[], { summary }: Release): string[] {
  const named = (summary?.paths ?? []).flatMap((path) => (path.volume === undefined ? [] : path.mounts));
  return mounts.filter((mount) => !named.includes(mount));
}

/** Returns warnings about volumes whose storage changes, or does not change as declared. */
export function volumeDriverWarnings(input: DeployInput): Problem[] {
  const { record, release, survey, additionalSurveys } = input;
  const imported = volumesToImport(input);
  const unnamed = imported.length > 0 ? withoutNamedMounts(survey.unnamed ?? [], release) : [];
  const surveys: [string, NodeSurvey][] = [[record.master, survey], ...Object.entries(additionalSurveys)];
  const others = release.volumes.filter(({ replicated }) => !replicated);
  return [
    ...imported.map(({ full: volume }) =>
      createWarning('volume-imported', {
        volume,
        message: `Volume ${volume} changes from the local driver to BTRFS. The app is stopped while the data is copied. The data stays on BTRFS even if the deploy fails later.`,
      }),
    ),
    ...volumesHidingReplicas(input).map((volume) =>
      createWarning('volume-hides-replica', {
        node: record.master,
        volume,
        message: `${record.master} has a local volume ${volume}, which would hide the replica. It is removed, and any data in it is saved as a snapshot @+${REMOVED_LABEL}.`,
      }),
    ),
    ...unnamed.map((subject) =>
      createWarning('anonymous-volume-reset', {
        subject,
        message: `${subject} is in an anonymous volume, and starts empty if its container is recreated for the copy. Docker keeps the old volume.`,
      }),
    ),
    ...surveys.flatMap(([node, found]) =>
      others.flatMap((volume) => {
        const actual = actualStorage(volume, found, release.driver);
        if (actual === undefined) return [];
        return createWarning('volume-storage-unchanged', {
          node,
          volume: volume.full,
          message: `Volume ${volume.full} on ${node} keeps ${actual}: Docker does not change an existing volume.`,
          fix: 'To change it, declare a volume under another name and copy the data.',
        });
      }),
    ),
  ];
}

/** Describes a volume's storage if it differs from the declaration and the peer reports it. */
function actualStorage(
  volume: ReleaseVolume,
  survey: NodeSurvey,
  storeDriver: string | undefined,
): string | undefined {
  if (!survey.outsideStore || !survey.volumes.includes(volume.full)) return undefined;
  const driver = survey.outsideStore[volume.full]?.driver ?? storeDriver;
  // Docker reports a plugin with its tag, which a compose file may leave out.
  if (driver !== undefined && ![volume.driver, `${volume.driver}:latest`].includes(driver))
    return `the driver ${driver} instead of ${volume.driver}`;
  return hasOtherOptions(volume, survey) ? 'its old driver_opts' : undefined;
}
