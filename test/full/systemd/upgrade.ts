// A cluster that the CLI of the previous release sets up, and its rolling upgrade.
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ensurePastNodeImage, withCheckout } from '../../../lab/past-peer.ts';
import { PREVIOUS_RELEASE } from '../../../lab/releases.ts';
import { run } from '../../../lab/run.ts';
import { images, serviceImages } from '../../../lab/settings.ts';
import { version } from '../../../src/lib/version.ts';
import { install, tempDir } from '../../integration/peer/installed.ts';
import {
  addressOf,
  covey,
  dns,
  expectHealthy,
  expectUnitsRunning,
  HOST,
  INIT,
  killAtOutput,
  machines,
  manageDns,
  must,
  placement,
  query,
  SERVERS,
  shell,
  underLoad,
  untilFailoverIsReady,
  WAIT,
  writeProject,
} from './servers.ts';

export const UPGRADE = ['cluster', 'upgrade'];

/** Installs the CLI of the previous release, and returns the `program` option for it. */
const installPreviousRelease = () =>
  withCheckout(PREVIOUS_RELEASE.commit, undefined, async (checkout) => {
    const tags = serviceImages(await readFile(join(checkout, 'docker-compose.yml'), 'utf8'));
    for (const service of ['consul', 'haproxy', 'caddy'] as const)
      await machines.mirror(images[service], tags[service]);
    await ensurePastNodeImage();
    await machines.mirror(images.pastNode);
    await run(['npm', 'ci', '--ignore-scripts', '--no-audit'], { cwd: checkout });
    const output = await run(['npm', 'pack', '--pack-destination', tempDir], { cwd: checkout });
    return install(join(tempDir, output.split('\n').at(-1) ?? ''), 'release');
  });

export const peerImages = () =>
  Promise.all(SERVERS.map((server) => shell(server, 'docker inspect --format {{.Image}} covey-peer')));

const releaseOfApp = async () => (await covey(['exec', 'book', 'web', '--', 'printenv', 'RELEASE'])).stdout;

/** Sets up the cluster and its app with the previous release. Returns the IDs of the peers' images. */
export async function setUpPreviousRelease(): Promise<string[]> {
  const program = await installPreviousRelease();
  await must(INIT, { program });
  await manageDns({ program });
  await writeProject({ RELEASE: 'old' });
  await must(['up', '--domain', HOST, '--master', 'server1', '--replica', 'server2', '--yes'], { program });
  await expectHealthy();
  await untilFailoverIsReady();
  return peerImages();
}

/** Declares the tests of the upgrade. They leave the app on server2, with its replica on server1. */
export function testUpgrade(): void {
  let oldImages: string[];

  it(`version ${PREVIOUS_RELEASE.version} sets up the cluster, and deploys an app with managed DNS records`, async () => {
    oldImages = await setUpPreviousRelease();
  });

  it('`cluster upgrade` moves the app off the first node and back, without a failed request', async () => {
    // The second node gets its files before it is drained.
    await underLoad(() => killAtOutput(UPGRADE, '[server2] files:'));
    expect((await peerImages()).map((image) => oldImages.includes(image))).toEqual([false, true, true]);
    expect(await placement()).toEqual({ master: 'server1', slave: 'server2' });
    expect(await releaseOfApp()).toBe('old');
  });

  it('old and new nodes move and deploy the app together, with either as the coordinator', async () => {
    await writeProject({ RELEASE: 'mixed' });
    await underLoad(async () => {
      await must(['move', 'book', '--to', 'server2', '--peer', addressOf('server1')]);
      await must(['up', '--yes', '--peer', addressOf('server3')]);
    });
    expect(await releaseOfApp()).toBe('mixed');
  });

  it('`cluster upgrade` resumes after the CLI is killed, without a failed request or a failover', async () => {
    // The nodes' reports lag behind the deploy, and the upgrade refuses to start on a problem.
    await expectHealthy();
    await underLoad(async () => {
      await killAtOutput(UPGRADE, "[server2]   Starting the node's services");
      expect(await must(UPGRADE)).not.toContain('[server1]');
      await untilFailoverIsReady();
    });
    expect((await peerImages()).filter((image) => oldImages.includes(image))).toEqual([]);
    expect((await query('node', 'list')).nodes).toMatchObject(
      SERVERS.map((name) => ({ name, version, cordon: '' })),
    );
    expect(await placement()).toEqual({ master: 'server2', slave: 'server1' });
    const { operations } = await query('app', 'history', 'book');
    expect(operations).not.toContainEqual(expect.objectContaining({ takeover: true }));
    await expect.poll(() => dns.query(HOST), WAIT).toHaveLength(SERVERS.length);
    await expectHealthy();
  });

  it('the upgraded nodes run the units of this version', expectUnitsRunning);

  it('repeating `cluster upgrade`, `cluster init` and `node add` changes no container', async () => {
    const containers = () => shell('server2', 'docker ps --no-trunc --quiet');
    const before = await containers();
    expect(await must(UPGRADE)).toContain('No node needs');
    expect((await must(INIT)).match(/node: already done/g)).toHaveLength(3);
    expect(await must(['node', 'add', 'root@server2'])).toContain('node: already done');
    expect(await containers()).toBe(before);
  });
}
