import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import type { Problem } from '../../src/lib/problem.ts';
import { postNote } from './placement.ts';
import {
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type NodeName,
  type PublishedApp,
  publish,
  requestVia,
  runOn,
  shortName,
} from './support.ts';
import { clearWriteLogs, overlaps, writePeriods, writerCompose } from './write-log.ts';

const HOST = 'automatic.lab';
/** The required maximum time from the loss of the master to the app's next response. */
const MAX_FAILOVER_MS = 20_000;
let app: PublishedApp;

/** Reads the app's record from Consul through a live node. */
async function recordAt(node: NodeName): Promise<Record<string, unknown>> {
  return JSON.parse(await must(node, 'consul', 'kv', 'get', `app/${app.name}`)) as Record<string, unknown>;
}

/** Returns the problems that prevent a failover of the app, as reported by a node. */
async function failoverProblems(node: NodeName): Promise<string[]> {
  const { details } = JSON.parse((await covey(node, 'status', '--json')).stdout) as { details: Problem[] };
  return details
    .filter((each) => each.app === app.name && ['failover', 'master'].includes(each.kind))
    .map(({ message }) => message);
}

/** Waits until the master holds its lease and the slave has the newest note. */
async function waitUntilReady(slave: NodeName, observer: NodeName, note: string): Promise<void> {
  const newest = `cat "$(ls -d /var/lib/buttervolume/snapshots/${app.project}_data@* | grep -v '@.*@' | tail -n 1)/notes"`;
  await eventually(
    () => runOn(slave, ['sh', '-c', newest]),
    ({ stdout }) => stdout.includes(`text=${note}`),
  );
  await eventually(
    async () => ({
      problems: await failoverProblems(observer),
      lease: await runOn(observer, ['consul', 'kv', 'get', '-recurse', 'covey/lease/']),
    }),
    ({ problems, lease }) => problems.length === 0 && lease.stdout.includes(app.name),
  );
}

/**
 * Returns the milliseconds from `since` until the app serves a note through a node. Each request
 * times out after one second, because a request sent as the machine died waits for as long as
 * HAProxy tries to reach it.
 */
async function timeUntilServed(node: NodeName, note: string, since: number): Promise<number> {
  await eventually(
    () => requestVia(node, { host: HOST, path: '/notes', within: 1_000 }),
    ({ status, body }) => status === 200 && body.includes(`text=${note}`),
    60_000,
  );
  return Date.now() - since;
}

/** Returns the start time of the writer container. */
const startedAt = (node: NodeName) =>
  must(node, 'docker', 'inspect', '-f', '{{.State.StartedAt}}', `${app.project}-writer-1`);

const waitUntilHealthy = (node: NodeName) =>
  eventually(
    () => covey(node, 'health'),
    ({ exitCode }) => exitCode === 0,
    180_000,
  );
const waitUntilAlive = (observer: NodeName, node: NodeName) =>
  eventually(
    async () => (await must(observer, 'covey', 'nodes')).split('\n').find((line) => line.startsWith(node)),
    (line) => line?.includes('alive') ?? false,
    120_000,
  );

beforeAll(async () => {
  app = await publish('automatic', { compose: writerCompose(HOST) });
  await destroy(app.http);
  await dropSnapshots(app);
  await clearWriteLogs();
  await deploy('node3', app.http, '--master', 'node1', '--slave', 'node2');
  await postNote('node3', HOST, 'one');
});
afterAll(async () => {
  for (const node of NODES) await lab.heal(node);
  for (const node of NODES) await runOn(node, ['docker', 'start', 'covey-consul', 'covey-peer']);
  await Promise.all(NODES.map(waitUntilHealthy));
  await Promise.all(NODES.map((node) => waitUntilAlive('node3', node)));
  await destroy(app.http);
  await clearWriteLogs();
});

describe('automatic failover', () => {
  it('leaves an app running on its master while the master’s peer crashes and restarts', async () => {
    await waitUntilReady('node2', 'node3', 'one');
    const before = await startedAt('node1');
    const since = Date.now();
    await must('node1', 'sh', '-c', 'kill -9 "$(docker inspect -f "{{.State.Pid}}" covey-peer)"');
    await waitUntilHealthy('node1');
    // Wait longer than an unrenewed lease would last.
    await eventually(
      () => writePeriods(['node1']),
      (all) => (all.at(-1)?.to ?? 0) > since + 15_000,
    );
    expect(await startedAt('node1')).toBe(before);
    expect(await recordAt('node3')).toMatchObject({ master: 'node1', slave: 'node2' });
  });

  it('serves the app from its replica within 20 s after the master’s machine is lost', async () => {
    await waitUntilReady('node2', 'node3', 'one');
    const since = Date.now();
    await lab.kill('node1');
    const elapsedMs = await timeUntilServed('node3', 'one', since);
    console.log(`served again ${elapsedMs} ms after the loss of the master's machine`);
    expect(elapsedMs).toBeLessThan(MAX_FAILOVER_MS);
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

  it('does not run the app on the old master when that machine returns', async () => {
    await lab.start('node1');
    await waitUntilHealthy('node1');
    await eventually(
      () => must('node1', 'docker', 'ps', '--all', '--format', '{{.Names}}'),
      (names) => !names.includes(app.project),
      120_000,
    );
    await waitUntilAlive('node3', 'node1');
    expect(overlaps(await writePeriods())).toEqual([]);
  });

  it('stops the app on a partitioned master before the slave starts it', async () => {
    await deploy('node3', app.http, '--master', 'node2', '--slave', 'node1');
    await postNote('node3', HOST, 'two');
    await waitUntilReady('node1', 'node3', 'two');
    const since = Date.now();
    await lab.partition('node2');
    const elapsedMs = await timeUntilServed('node3', 'two', since);
    console.log(`served again ${elapsedMs} ms after the master was cut off`);
    expect(elapsedMs).toBeLessThan(MAX_FAILOVER_MS);
    const all = await writePeriods();
    expect(overlaps(all)).toEqual([]);
    const last = Math.max(...all.filter(({ node }) => node === 'node2').map(({ to }) => to));
    const first = all.find(({ node, from }) => node === 'node1' && from > since)?.from ?? 0;
    console.log(`${first - last} ms between the last write of the old master and the first of the new one`);
    expect(last).toBeLessThan(first);
    await lab.heal('node2');
    await waitUntilAlive('node3', 'node2');
  });

  it('does not happen without a Consul majority, and the app is stopped until the majority returns', async () => {
    // The previously partitioned master may still hold the app's lock for its cleanup.
    await deploy('node3', app.http, '--master', 'node1', '--slave', 'node3', '--wait');
    await postNote('node3', HOST, 'three');
    await waitUntilReady('node3', 'node2', 'three');
    const since = Date.now();
    for (const node of ['node1', 'node2'] as const)
      await must(node, 'docker', 'stop', '--time', '0', 'covey-consul');
    await eventually(
      () => must('node1', 'docker', 'ps', '--format', '{{.Names}}'),
      (names) => !names.includes(app.project),
    );
    expect(Date.now() - since).toBeLessThan(MAX_FAILOVER_MS);
    // Wait longer than a failover would need.
    await eventually(
      async () => Date.now() - since,
      (elapsed) => elapsed > MAX_FAILOVER_MS,
    );
    expect(await must('node3', 'docker', 'ps', '--format', '{{.Names}}')).not.toContain(app.project);
    for (const node of ['node1', 'node2'] as const) await must(node, 'docker', 'start', 'covey-consul');
    await timeUntilServed('node3', 'three', since);
    expect(await recordAt('node3')).toMatchObject({ master: 'node1', slave: 'node3' });
    expect(overlaps(await writePeriods())).toEqual([]);
  });
});
