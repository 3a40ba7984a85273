import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import type { Problem } from '../../src/lib/problem.ts';
import { sign } from './placement.ts';
import {
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type NodeName,
  on,
  type PublishedApp,
  publish,
  shortName,
  through,
} from './support.ts';
import { forgetWrites, overlaps, writingApp, writings } from './writing.ts';

const HOST = 'automatic.lab';
/** What the issue asks: from the loss of the master to an answer of the app. */
const SERVED_AGAIN = 20_000;
let app: PublishedApp;

/** As it stands in Consul, asked of a node that is there. */
async function recordAt(node: NodeName): Promise<Record<string, unknown>> {
  return JSON.parse(await must(node, 'consul', 'kv', 'get', `app/${app.name}`)) as Record<string, unknown>;
}

/** What stands in the way of a takeover of the app, as a node tells it. */
async function notices(node: NodeName): Promise<string[]> {
  const { details } = JSON.parse((await covey(node, 'status', '--json')).stdout) as { details: Problem[] };
  return details
    .filter((each) => each.app === app.name && ['failover', 'master'].includes(each.kind))
    .map(({ message }) => message);
}

/** The master holds its lease, and the slave has the newest note. */
async function isReady(slave: NodeName, observer: NodeName, note: string): Promise<void> {
  const newest = `cat "$(ls -d /var/lib/buttervolume/snapshots/${app.project}_data@* | grep -v '@.*@' | tail -n 1)/notes"`;
  await eventually(
    () => on(slave, ['sh', '-c', newest]),
    ({ stdout }) => stdout.includes(`text=${note}`),
  );
  await eventually(
    async () => ({
      told: await notices(observer),
      lease: await on(observer, ['consul', 'kv', 'get', '-recurse', 'covey/lease/']),
    }),
    ({ told, lease }) => told.length === 0 && lease.stdout.includes(app.name),
  );
}

/**
 * How long it took from `begun` until the app answered through a node, with a note. A new visitor
 * asks each second: one who came while the machine went waits for it as long as HAProxy tries to
 * reach it.
 */
async function servedAgain(node: NodeName, note: string, begun: number): Promise<number> {
  await eventually(
    () => through(node, { host: HOST, path: '/notes', within: 1_000 }),
    ({ status, body }) => status === 200 && body.includes(`text=${note}`),
    60_000,
  );
  return Date.now() - begun;
}

/** When the container that writes was started. */
const startedAt = (node: NodeName) =>
  must(node, 'docker', 'inspect', '-f', '{{.State.StartedAt}}', `${app.project}-writer-1`);

const isBack = (node: NodeName) =>
  eventually(
    () => covey(node, 'health'),
    ({ exitCode }) => exitCode === 0,
    180_000,
  );
const isAlive = (observer: NodeName, node: NodeName) =>
  eventually(
    async () => (await must(observer, 'covey', 'nodes')).split('\n').find((line) => line.startsWith(node)),
    (line) => line?.includes('alive') ?? false,
    120_000,
  );

beforeAll(async () => {
  app = await publish('automatic', { compose: writingApp(HOST) });
  await destroy(app.http);
  await dropSnapshots(app);
  await forgetWrites();
  await deploy('node3', app.http, '--master', 'node1', '--slave', 'node2');
  await sign('node3', HOST, 'one');
});
afterAll(async () => {
  for (const node of NODES) await lab.heal(node);
  for (const node of NODES) await on(node, ['docker', 'start', 'covey-consul', 'covey-peer']);
  await Promise.all(NODES.map(isBack));
  await Promise.all(NODES.map((node) => isAlive('node3', node)));
  await destroy(app.http);
  await forgetWrites();
});

describe('automatic takeover', () => {
  it('leaves an app alone whose master’s peer dies: it goes on while that is started again', async () => {
    await isReady('node2', 'node3', 'one');
    const before = await startedAt('node1');
    const begun = Date.now();
    await must('node1', 'sh', '-c', 'kill -9 "$(docker inspect -f "{{.State.Pid}}" covey-peer)"');
    await isBack('node1');
    // Longer than a lease lasts that nobody renews.
    await eventually(
      () => writings(['node1']),
      (all) => (all.at(-1)?.to ?? 0) > begun + 15_000,
    );
    expect(await startedAt('node1')).toBe(before);
    expect(await recordAt('node3')).toMatchObject({ master: 'node1', slave: 'node2' });
  });

  it('brings an app back within 20 s of the loss of its machine, on the replica', async () => {
    await isReady('node2', 'node3', 'one');
    const begun = Date.now();
    await lab.kill('node1');
    const took = await servedAgain('node3', 'one', begun);
    console.log(`served again ${took} ms after the loss of the master's machine`);
    expect(took).toBeLessThan(SERVED_AGAIN);
    const record = await recordAt('node3');
    expect(record).toMatchObject({ master: 'node2', slave: null, commit: app.commit });
    await eventually(
      () => covey('node3', 'history', app.name, '--json'),
      ({ stdout }) => stdout.includes('"takeover":true') && stdout.includes('covey: automatic takeover'),
    );
    const { stdout } = await covey('node3', 'status');
    expect(stdout).toContain(`${shortName(app)} has automatic failover enabled, but no slave`);
    expect(stdout).toContain(`${shortName(app)} has had no replica since its failover`);
  });

  it('is respected by the master that was lost, when it is back', async () => {
    await lab.start('node1');
    await isBack('node1');
    await eventually(
      () => must('node1', 'docker', 'ps', '--all', '--format', '{{.Names}}'),
      (names) => !names.includes(app.project),
      120_000,
    );
    await isAlive('node3', 'node1');
    expect(overlaps(await writings())).toEqual([]);
  });

  it('stops the app on a master that is cut off before the slave starts it', async () => {
    await deploy('node3', app.http, '--master', 'node2', '--slave', 'node1');
    await sign('node3', HOST, 'two');
    await isReady('node1', 'node3', 'two');
    const begun = Date.now();
    await lab.partition('node2');
    const took = await servedAgain('node3', 'two', begun);
    console.log(`served again ${took} ms after the master was cut off`);
    expect(took).toBeLessThan(SERVED_AGAIN);
    const all = await writings();
    expect(overlaps(all)).toEqual([]);
    const last = Math.max(...all.filter(({ node }) => node === 'node2').map(({ to }) => to));
    const first = all.find(({ node, from }) => node === 'node1' && from > begun)?.from ?? 0;
    console.log(`${first - last} ms between the last write of the old master and the first of the new one`);
    expect(last).toBeLessThan(first);
    await lab.heal('node2');
    await isAlive('node3', 'node2');
  });

  it('never happens without a majority of Consul, which costs the app its time', async () => {
    // The master that was cut off may be clearing itself, under the app's lock.
    await deploy('node3', app.http, '--master', 'node1', '--slave', 'node3', '--wait');
    await sign('node3', HOST, 'three');
    await isReady('node3', 'node2', 'three');
    const begun = Date.now();
    for (const node of ['node1', 'node2'] as const)
      await must(node, 'docker', 'stop', '--time', '0', 'covey-consul');
    await eventually(
      () => must('node1', 'docker', 'ps', '--format', '{{.Names}}'),
      (names) => !names.includes(app.project),
    );
    expect(Date.now() - begun).toBeLessThan(SERVED_AGAIN);
    // Longer than a takeover takes.
    await eventually(
      async () => Date.now() - begun,
      (elapsed) => elapsed > SERVED_AGAIN,
    );
    expect(await must('node3', 'docker', 'ps', '--format', '{{.Names}}')).not.toContain(app.project);
    for (const node of ['node1', 'node2'] as const) await must(node, 'docker', 'start', 'covey-consul');
    await servedAgain('node3', 'three', begun);
    expect(await recordAt('node3')).toMatchObject({ master: 'node1', slave: 'node3' });
    expect(overlaps(await writings())).toEqual([]);
  });
});
