import { replicationIntervalMs } from '../../app/definition/schedules.ts';
import { projectOf } from '../../app/identity.ts';
import { type AppRecord, deployDirectory, type NamedRecord } from '../../app/record.ts';
import type { PastRelease } from '../../app/releases.ts';
import { releaseSettingsOf } from '../../app/settings/settings.ts';
import { validSiteHosts } from '../../render/haproxy/domains.ts';
import { createPlanBuilder, type Step } from '../plan.ts';
import { imageTransferTitle, pinningFieldsOf } from './release-steps.ts';
import { MAX_SEND_ROUNDS } from './rounds.ts';

/** Returns the volumes of which a slave stores replicas. */
export const volumesWithReplicas = (record: AppRecord): string[] =>
  record.volumes.filter((volume) => replicationIntervalMs({ ...record, slave: 'any' }, volume) > 0);

/** Returns the actions with which a node copies an app's running release from its master. */
export function releaseCopyActions(
  deployRoot: string,
  { name, record }: NamedRecord,
  images: PastRelease['images'] | undefined,
) {
  const { repo_url: repo, branch, commit = '', master, trial } = record;
  const location = { folder: deployDirectory(deployRoot, name, record), project: projectOf(name) };
  const settings = releaseSettingsOf(name, record);
  return {
    fetch: {
      kind: 'fetch',
      ...location,
      repo,
      branch,
      commit,
      from: master,
      hosts: trial?.hosts,
      ...(trial?.offline && { offline: true }),
      ...(trial?.rehearsal && { isRehearsal: true }),
      ...(settings && { settings }),
    },
    build: {
      kind: 'build',
      ...location,
      images: {},
      giver: master,
      ...pinningFieldsOf(record),
      reuse: { ...images?.ids },
      ids: { ...images?.services },
    },
  } as const;
}

/**
 * Returns the steps that give a node everything for a failover. They change nothing that runs, so
 * they need no lock and no undo. The data comes last, so that it is as new as possible.
 */
export function planReplicaCopy(input: {
  deployRoot: string;
  insecure: boolean;
  app: NamedRecord;
  images: PastRelease['images'] | undefined;
  to: string;
}): Step[] {
  const { deployRoot, insecure, app, images, to } = input;
  const { name, record } = app;
  const { master } = record;
  const steps = createPlanBuilder(master);
  const { fetch, build } = releaseCopyActions(deployRoot, app, images);
  steps.add(to, `fetch the release from ${master}`, fetch);
  steps.add(to, imageTransferTitle({ record, insecure }), build);
  // Peers without certificates transfer no private keys and no volumes.
  if (insecure) return steps.list;
  const hosts = validSiteHosts(name, record);
  if (hosts.length > 0)
    steps.add(to, `copy the TLS certificates from ${master}`, { kind: 'certificates', node: master, hosts });
  const volumes = volumesWithReplicas(record);
  if (volumes.length > 0)
    steps.add(master, `send the volumes to ${to} while the app runs`, {
      kind: 'send',
      volumes,
      to,
      rounds: MAX_SEND_ROUNDS,
    });
  return steps.list;
}
