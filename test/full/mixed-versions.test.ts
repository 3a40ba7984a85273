// A cluster in which node3 runs the real peer of the previous release, and then one that is too old.
import { chmod } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { withPeerImage } from '../../lab/past-peer.ts';
import { loadPeerImage } from '../../lab/peer-image.ts';
import { RELEASES } from '../../lab/releases.ts';
import { names } from '../../lab/settings.ts';
import { composeUp } from '../../lab/stack.ts';
import { isUnsupportedVersion, OLDEST_PEER_VERSION } from '../../src/lib/peer-versions.ts';
import { NODES, runOn } from '../e2e/support.ts';
import { createLaptop, fetchPage, type Laptop, postForm, removeApp } from '../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../e2e/up/notes-project.ts';

const APP = 'mixed';
const HOST = 'mixed.up.lab';
const COMPOSE = 'services: { web: { build: ., ports: ["80:8000"], volumes: ["./data:/data"] } }\n';
const TOO_OLD = Object.keys(RELEASES).findLast(isUnsupportedVersion) as keyof typeof RELEASES;
const UPGRADE_PATH = `Upgrade to ${OLDEST_PEER_VERSION} first`;
const WAIT = { timeout: 60_000, interval: 500 };

let laptop: Laptop;

/** Replaces the peer of node3. `lab.reload` reverts this. */
async function installOnNode3(version: keyof typeof RELEASES): Promise<void> {
  const commit = RELEASES[version];
  await withPeerImage(commit, undefined, (image) => loadPeerImage(names.machine('node3'), image, commit));
  await composeUp('node3');
  const reported = new RegExp(`^node3 +${version}`, 'm');
  await vi.waitFor(async () => {
    for (const env of [{}, await viaNode3()])
      expect((await laptop.attempt(APP, ['version'], env)).all).toMatch(reported);
  }, WAIT);
}

const viaNode3 = async (): Promise<Record<string, string>> => ({
  COVEY_PEERS: `${await lab.address('node3')}:7700`,
});

/** Returns an environment whose `ssh` runs commands on the lab's machines, which have no SSH server. */
async function withFakeSsh(): Promise<Record<string, string>> {
  const cases = await Promise.all(
    NODES.map(
      async (node) =>
        `root@${await lab.address(node)}) exec docker exec -i ${names.machine(node)} sh -c "$2" ;;`,
    ),
  );
  const ssh = `#!/bin/sh\nshift $(($# - 2))\ncase $1 in\n${cases.join('\n')}\nesac\n`;
  await laptop.write('bin', { ssh });
  await chmod(join(laptop.pathOf('bin'), 'ssh'), 0o755);
  return { PATH: `${laptop.pathOf('bin')}:${process.env.PATH}` };
}

beforeAll(async () => {
  laptop = await createLaptop('node1');
  await removeApp(APP);
  await laptop.write(APP, { 'compose.yaml': COMPOSE, release: 'one\n', 'data/notes': '' }, NOTES_TEMPLATE);
});
afterAll(async () => {
  await lab.reload({ log: (line) => process.stderr.write(`lab: ${line}\n`) });
  await vi.waitFor(() => removeApp(APP), WAIT);
  await laptop.remove();
});

describe('a node with the previous release', () => {
  beforeAll(() => installOnNode3(OLDEST_PEER_VERSION));

  it('coordinates a deploy to a newer master, and then receives the app with its data', async () => {
    const args = ['up', '--domain', HOST, '--master', 'node1', '--replica', 'node3', '--yes'];
    const { all, exitCode } = await laptop.attempt(APP, args, await viaNode3());
    expect(exitCode, all).toBe(0);
    await fetchPage('node3', HOST, '/release');
    await postForm(HOST, '/notes', 'written');
    await laptop.covey(APP, 'move', APP, '--to', 'node3', '--yes');
    expect(await fetchPage('node1', HOST, '/notes')).toContain('written');
  });

  it('runs a deploy of a newer coordinator, and returns the app', async () => {
    await laptop.write(APP, { release: 'two\n' });
    await laptop.covey(APP, 'up', '--yes');
    await laptop.covey(APP, 'move', APP, '--to', 'node1', '--yes');
    expect(await fetchPage('node3', HOST, '/release')).toBe('two\n');
    expect(await fetchPage('node3', HOST, '/notes')).toContain('written');
  });

  it('is only a notice', async () => {
    const status = (await laptop.attempt(APP, ['status'])).all;
    expect(status).toContain('different versions');
    expect(status).not.toContain(UPGRADE_PATH);
  });
});

describe('a node that is too old', () => {
  beforeAll(() => installOnNode3(TOO_OLD));

  it.each([['status'], ['node', 'doctor'], ['up', '--yes'], ['move', APP, '--to', 'node3', '--yes']])(
    'is named with the upgrade path by the command %s',
    async (...args) => {
      const { all } = await laptop.attempt(APP, args);
      expect(all).toContain(`node3 runs ${TOO_OLD}`);
      expect(all).toContain(UPGRADE_PATH);
    },
  );

  it('gets no `covey up` from this CLI', async () => {
    const { all } = await laptop.attempt(APP, ['up', '--yes'], await viaNode3());
    expect(all).toContain(UPGRADE_PATH);
  });

  it('is not upgraded by `covey cluster upgrade` or by the installer', async () => {
    const { all } = await laptop.attempt(APP, ['cluster', 'upgrade'], await withFakeSsh());
    expect(all).toMatch(new RegExp(`node3 runs ${TOO_OLD}\\. ${UPGRADE_PATH}.*Nothing was changed`, 's'));
    expect(await runOn('node3', ['/opt/covey/node/install.sh'])).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining(`This node runs covey ${TOO_OLD}`),
    });
  });

  it('does not stop the app, its snapshots or the move of its replica to another node', async () => {
    await laptop.covey(APP, 'snapshot', 'create', APP);
    await laptop.covey(APP, 'move', APP, '--to', 'node1', '--replica', 'node2', '--yes');
    for (const node of NODES) expect(await fetchPage(node, HOST, '/notes')).toContain('written');
  });
});
