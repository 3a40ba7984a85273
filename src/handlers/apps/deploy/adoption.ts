import { forwardedPortsOf } from '../../../app/entrances/record-routes.ts';
import { userSettingsOf } from '../../../app/model.ts';
import type { AppRecord } from '../../../app/record.ts';
import type { PastRelease } from '../../../app/releases.ts';
import { parseServiceMount } from '../../../app/settings/data/mount-paths.ts';
import { type AppSettings, appSettingsSchema } from '../../../app/settings/settings.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import { surveyNode } from '../../../engine/operations/survey.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { AdmittedDeploy, ReleaseSpec } from './stages.ts';

/**
 * Returns the settings of a deploy. If it adopts the app, they include the volumes that the app's
 * images declare, because the running images are not pulled again.
 * @throws CoveyError `refused` if an adoption also moves the app, or the app has no containers
 */
export async function settingsOfDeploy(
  operation: AppOperation,
  spec: ReleaseSpec,
  old: AppRecord | undefined,
): Promise<AppSettings | undefined> {
  const settings = (spec.settings === undefined ? old?.settings : spec.settings) ?? undefined;
  if (!old || !settings || settings.data_only || spec.target) return settings;
  if (userSettingsOf(old)) return settings;
  const { app: name } = operation;
  if (old.master !== spec.master)
    throw new CoveyError('refused', `${name} cannot be adopted and moved in one step.`, {
      hint: `Adopt the app on ${old.master}, which makes its data movable. Then move it.`,
    });
  const { containers, unnamed = [] } = await surveyNode(old.master, { operation, name, volumes: [] });
  if (containers.length === 0)
    throw new CoveyError(
      'refused',
      `${name} has no containers on ${old.master}, so covey cannot find all of its data.`,
      {
        hint: 'Run `covey status` to find the cause. Adopt the app when it runs again.',
      },
    );
  // After a rolled-back adoption, some of the data is in volumes already.
  const volumes = [
    ...(old.settings?.image_volumes ?? []),
    ...settings.image_volumes,
    ...unnamed.flatMap((mount) => parseServiceMount(mount) ?? []),
  ];
  return {
    ...settings,
    paths: [...(old.settings?.paths ?? []), ...settings.paths],
    image_volumes: [...new Map(volumes.map((each) => [`${each.service}:${each.target}`, each])).values()],
  };
}

/** Warns about each port that Docker has published on the master, and that an adoption gives to HAProxy. */
export function forwardedPortWarnings({ old, record, release }: AdmittedDeploy): Problem[] {
  if (!old || userSettingsOf(old)) return [];
  const before = forwardedPortsOf(old);
  const added = forwardedPortsOf(record).filter((port) => !before.includes(port));
  return (release.summary?.ports ?? []).flatMap(({ service, published, protocol, reach }) => {
    const first = Number.parseInt(published, 10);
    if (reach !== 'every-node' || !added.includes(first)) return [];
    return createWarning('port-forwarded', {
      subject: `${service}:${published}/${protocol}`,
      message: `Port ${published} of service ${service} becomes reachable on every node, not only on ${old.master}. HAProxy opens it instead of Docker, so the nodes' firewall rules, such as those of ufw, now apply to it, and rules in DOCKER-USER no longer do.`,
      fix: `On every node, allow the port for its clients and for the other nodes only. To close it instead, add \`--unpublish ${first}\`.`,
    });
  });
}

/**
 * Returns the settings of a rollback's target, and the volumes to restore. A release from before the
 * adoption cannot get its anonymous volumes and its directory back. It therefore keeps the volumes
 * that replaced them, whose snapshots were taken when it stopped.
 */
export function rollbackSettings(
  current: AppRecord,
  target: PastRelease,
  releases: readonly PastRelease[],
): { settings: AppSettings | null; volumes: string[] } {
  const { settings, volumes } = target.record;
  if (!current.settings) return { settings: settings ?? null, volumes };
  if (settings) {
    // A closed port stays closed, also if the target's compose file gives it another meaning.
    const unpublished = [...new Set([...settings.unpublished, ...current.settings.unpublished])];
    const closed = { ...settings, unpublished: unpublished.toSorted((a, b) => a - b) };
    return { settings: withLaterDataPaths(closed, current.settings), volumes };
  }
  const later = releases.slice(releases.indexOf(target) + 1).map(({ record }) => record);
  const adoption = later.find((record) => record.settings) ?? current;
  const { paths, image_volumes: imageVolumes } = adoption.settings ?? current.settings;
  const ports = forwardedPortsOf(current);
  return {
    settings: appSettingsSchema.parse({
      paths,
      image_volumes: imageVolumes,
      adopted: true,
      data_only: true,
      ...(ports.length > 0 && { forwarded_ports: ports }),
    }),
    volumes: [...new Set([...volumes, ...adoption.volumes])],
  };
}

/** A path of the source that has become data stays data. The target's copy of it is outdated. */
function withLaterDataPaths(target: AppSettings, current: AppSettings): AppSettings {
  if (target.path !== current.path) return target;
  const later = current.paths.filter(
    ({ path, use }) =>
      use === 'data' && path.startsWith('./') && !target.paths.some((each) => each.path === path),
  );
  return { ...target, paths: [...target.paths, ...later] };
}
