// The steps of a rolling upgrade, shared by the test files of all releases.
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { RELEASES, removeMachines, upAtRelease, upgradeNode } from '../../lab/releases.ts';
import {
  deploy,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
  record,
  requestVia,
} from '../e2e/support.ts';
import { startTraffic } from '../e2e/traffic.ts';

const options = { log: (line: string) => process.stderr.write(`lab: ${line}\n`) };
const SETUP_TIMEOUT_MS = 20 * 60_000;

/** Returns the page that a node serves, once it responds with status 200. */
export async function page(node: string, host: string, path: string): Promise<string> {
  const { body } = await eventually(
    () => requestVia(node, { host, path }),
    ({ status }) => status === 200,
  );
  return body;
}

export async function addNote(host: string, text: string): Promise<void> {
  const { status } = await requestVia('node1', { host, path: '/notes', method: 'POST', form: { text } });
  expect(status).toBe(201);
}

async function expectServed(host: string, path: string, body: string): Promise<void> {
  for (const node of NODES)
    expect({ node, ...(await requestVia(node, { host, path })) }).toMatchObject({ node, status: 200, body });
}

const healthy = (node: string) =>
  eventually(
    () => must(node, 'covey', 'status'),
    (output) => output.includes('All is well.'),
    120_000,
  );

/** The IDs and start times of an app's containers on a node. */
async function containers(node: string, app: PublishedApp): Promise<string> {
  const project = `label=com.docker.compose.project=${app.project}`;
  const ids = (await must(node, 'docker', 'ps', '--quiet', '--filter', project)).split('\n').filter(Boolean);
  return must(node, 'docker', 'inspect', '--format', '{{.Id}} {{.State.StartedAt}}', ...ids);
}

/**
 * Declares the tests of an upgrade from a release. They run in order: each continues with the
 * cluster that the previous one left. Tests declared after this call see the upgraded cluster.
 * @param writeMoreData stores data of features that only this release has, before the upgrade
 */
export function testUpgradeFrom(version: keyof typeof RELEASES, writeMoreData?: () => Promise<void>): void {
  /** Stays on node3, which is upgraded last. */
  let kept: PublishedApp;
  /** Is deployed and moved while the nodes run different versions. */
  let moved: PublishedApp;
  let containersBefore: string;
  let snapshot: string;

  beforeAll(async () => {
    await upAtRelease(RELEASES[version], NODES.length, options);
    kept = await publish('kept');
    moved = await publish('moved');
    await deploy('node1', kept.http, '--master', 'node3', '--slave', 'node1');
    await addNote('kept.lab', 'first');
    const printed = await must('node1', 'covey', 'snapshot', kept.name);
    snapshot = /\S+_data@\S+/.exec(printed)?.[0] ?? printed;
    await publish('kept', { release: 'two' });
    await deploy('node1', kept.http, '--master', 'node3', '--slave', 'node1');
    await addNote('kept.lab', 'second');
    await deploy('node1', moved.http, '--master', 'node3', '--slave', 'node1');
    await addNote('moved.lab', 'before');
    await writeMoreData?.();
    containersBefore = await containers('node3', kept);
  }, SETUP_TIMEOUT_MS);

  afterAll(async () => {
    await removeMachines(options);
    await lab.up(NODES.length, options);
  }, SETUP_TIMEOUT_MS);

  it.each(['node1', 'node2'])('the other nodes serve every request while %s is upgraded', async (node) => {
    const others = NODES.filter((other) => other !== node);
    const traffic = startTraffic('kept.lab', '/release', others);
    try {
      await upgradeNode(node, options);
      for (const each of NODES) await healthy(each);
    } finally {
      await traffic.end();
    }
    const { failed, served } = await traffic.end();
    expect(failed).toEqual([]);
    for (const other of others) expect(served[other]).toBeGreaterThan(10);
    await expectServed('kept.lab', '/release', 'two\n');
  });

  it('old and new nodes move and deploy an app together, with either as the coordinator', async () => {
    const peerImage = (node: string) =>
      must(node, 'docker', 'inspect', '--format', '{{.Image}}', 'covey-peer');
    expect(await peerImage('node3')).not.toBe(await peerImage('node1'));

    await deploy('node3', moved.http, '--master', 'node1', '--slave', 'node3');
    await expectServed('moved.lab', '/notes', 'text=before\n');
    await publish('moved', { release: 'two' });
    await deploy('node2', moved.http, '--master', 'node3', '--slave', 'node1');
    await expectServed('moved.lab', '/release', 'two\n');
    await addNote('moved.lab', 'during');
    await must('node3', 'covey', 'move', moved.name, '--to', 'node1');
    expect(await record(moved.name)).toMatchObject({ master: 'node1', slave: 'node3' });
    await expectServed('moved.lab', '/notes', 'text=before\ntext=during\n');
  });

  it('the upgrade of its master does not restart an app', async () => {
    await upgradeNode('node3', options);
    for (const node of NODES) await healthy(node);
    expect(await containers('node3', kept)).toBe(containersBefore);
    for (const node of NODES)
      expect(await page(node, 'kept.lab', '/notes')).toBe('text=first\ntext=second\n');
  });

  it('an app that the old version deployed is rolled back to its previous release', async () => {
    await must('node2', 'covey', 'rollback', kept.name, '--code-only', '--yes');
    await expectServed('kept.lab', '/release', 'one\n');
    await expectServed('kept.lab', '/notes', 'text=first\ntext=second\n');
  });

  it('a snapshot that the old version took is restored', async () => {
    await must('node2', 'covey', 'restore', kept.name, '--snapshot', snapshot, '--yes');
    await expectServed('kept.lab', '/notes', 'text=first\n');
  });

  it('a volume that the old version created moves with its app', async () => {
    await must('node2', 'covey', 'move', kept.name, '--to', 'node1', '--same-commit');
    await expectServed('kept.lab', '/notes', 'text=first\n');
  });
}
