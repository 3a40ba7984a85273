import { afterAll, beforeAll } from 'vitest';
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
} from './support.ts';
import { clearWriteLogs, writerCompose } from './write-log.ts';

export const HOST = 'automatic.lab';
/** The required maximum time from the loss of the master to the app's next response. */
export const MAX_FAILOVER_MS = 20_000;
export let app: PublishedApp;

/** Reads the app's record from Consul through a live node. */
export async function recordAt(node: NodeName): Promise<Record<string, unknown>> {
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
export async function waitUntilReady(slave: NodeName, observer: NodeName, note: string): Promise<void> {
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
export async function timeUntilServed(node: NodeName, note: string, since: number): Promise<number> {
  await eventually(
    () => requestVia(node, { host: HOST, path: '/notes', within: 1_000 }),
    ({ status, body }) => status === 200 && body.includes(`text=${note}`),
    60_000,
  );
  return Date.now() - since;
}

/** Returns the start time of the writer container. */
export const startedAt = (node: NodeName) =>
  must(node, 'docker', 'inspect', '-f', '{{.State.StartedAt}}', `${app.project}-writer-1`);

export const waitUntilHealthy = (node: NodeName) =>
  eventually(
    () => covey(node, 'health'),
    ({ exitCode }) => exitCode === 0,
    180_000,
  );
export const waitUntilAlive = (observer: NodeName, node: NodeName) =>
  eventually(
    async () => (await must(observer, 'covey', 'nodes')).split('\n').find((line) => line.startsWith(node)),
    (line) => line?.includes('alive') ?? false,
    120_000,
  );

/** Deploys `app` with automatic failover from node1 to node2, for the tests of the calling file. */
export function useFailoverApp(): void {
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
}
