// A lab as a released version of covey created it, and its upgrade to the working tree.
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { version as currentVersion } from '../src/lib/version.ts';
import { copyInto, mustExec } from './containers.ts';
import { syncImages } from './disk.ts';
import { ensureImages } from './host/images.ts';
import { STATE_DIR, stagePackaging } from './identity.ts';
import { type LabOptions, machineNames, type NodeSoftware, remove, up, withLabLock } from './lab.ts';
import { mustExist } from './machines.ts';
import { withCheckout, withPeerImage } from './past-peer.ts';
import { buildPeer, buildPeerPackage, loadPeerImage } from './peer-image.ts';
import { step } from './run.ts';
import { images, names, root, serviceImages } from './settings.ts';
import { composeUp, probes, waitFor } from './stack.ts';

/** The commit of each released version. */
export const RELEASES = {
  '0.1.0': '9fcb087',
  '0.2.0': '0409e8bf',
  '0.3.0': 'db2a3bb8',
  '0.4.0': '674b2ce2',
  '0.5.0': '64d95b6e',
} as const;

const earlierReleases = Object.entries(RELEASES).filter(([version]) => version !== currentVersion);
const [previousVersion, previousCommit] = earlierReleases.at(-1) as [string, string];

/** The release before the working tree's version. The peers of both must work together. */
export const PREVIOUS_RELEASE = { version: previousVersion, commit: previousCommit };

/** Removes all machines with their disks. The next `up` creates an empty cluster. */
export async function removeMachines(options: LabOptions): Promise<void> {
  for (const node of await machineNames()) await remove(node, options);
}

/**
 * Replaces the lab's machines with new ones that have the installer, compose file and peer of a
 * commit. Consul, HAProxy and Caddy are the lab's images, under the tags that the commit uses.
 */
export async function upAtRelease(commit: string, nodes: number, options: LabOptions): Promise<void> {
  await withCheckout(commit, options.signal, async (checkout) => {
    await removeMachines(options);
    await up(nodes, options, releasedSoftware(commit, checkout));
  });
}

function releasedSoftware(commit: string, checkout: string): NodeSoftware {
  return {
    checkout,
    async start(machines, ids, { log, signal }) {
      const tags = serviceImages(await readFile(join(checkout, 'docker-compose.yml'), 'utf8'));
      const startOn = async (node: string, peerImage: string): Promise<void> => {
        const container = names.machine(node);
        await syncImages(container, ids, signal);
        for (const service of ['consul', 'haproxy', 'caddy'] as const)
          await mustExec(container, ['docker', 'tag', images[service], tags[service]]);
        await loadPeerImage(container, peerImage, commit, signal);
        await composeUp(node, signal);
      };
      await step(log, `services: started (release ${commit})`, () =>
        withPeerImage(commit, signal, (image) =>
          Promise.all(machines.map(({ name }) => startOn(name, image))),
        ),
      );
    },
  };
}

/**
 * Upgrades machines to the working tree, all at once, with the script that `covey cluster upgrade`
 * runs. Returns when their services respond.
 */
export function upgradeNodes(nodes: readonly string[], options: LabOptions): Promise<void> {
  return withLabLock(options, async () => {
    const { log, signal } = options;
    const ids = await ensureImages(log, signal);
    const peerPackage = await buildPeerPackage(signal);
    const upgrade = async (node: string): Promise<void> => {
      const container = await mustExist(node);
      const stage = join(STATE_DIR, 'stage', node);
      await rm(stage, { recursive: true, force: true });
      await stagePackaging(root, stage);
      await copyInto(container, stage);
      await buildPeer(container, peerPackage, ids.get(images.peerDeps) ?? '');
      await mustExec(container, ['sh', '/opt/covey/node/join.sh', '--same', '--start', '--skip-versions']);
      for (const [service, probe] of Object.entries(probes(await machineNames())))
        await waitFor(node, service, probe, signal);
    };
    await step(log, `${nodes.join(', ')}: upgraded`, () => Promise.all(nodes.map(upgrade)));
  });
}
