// A soak of the event queue, which `npm run test:faults -- --of events` runs.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import { consulLeader, waitUntilIdle } from '../e2e/moves.ts';
import {
  composeFile,
  destroy,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
  record,
  runOn,
} from '../e2e/support.ts';

const APP_COUNT = 5;
const EVENTS_PER_APP = 6;
const LOG = '/deploy/.events-test';

/**
 * The app's update.sh. It logs the time and the release directory, whose name contains the event
 * ID, on the node that deploys.
 */
const script = `echo "$(date +%s.%N) $(basename "$PWD")" >> ${LOG}\n`;
const statelessCompose = (host: string) =>
  composeFile(host)
    .replace('    volumes: ["data:/data"]\n', '')
    .replace(/volumes:\n {2}data:\n {4}driver: .*\n/, '');

const apps: PublishedApp[] = [];

beforeAll(async () => {
  for (const node of NODES) await must(node, 'rm', '-f', LOG);
  for (let i = 0; i < APP_COUNT; i++) {
    const name = `events-${i}`;
    apps.push(
      await publish(name, { compose: statelessCompose(`${name}.lab`), files: { 'update.sh': script } }),
    );
  }
  await Promise.all(apps.map(({ http }) => destroy(http)));
});
afterAll(async () => {
  for (const node of NODES) await must(node, 'docker', 'start', 'covey-consul', 'covey-peer');
  await waitUntilIdle(apps);
  await Promise.all(apps.map(({ http }) => destroy(http)));
  for (const node of NODES) await must(node, 'rm', '-f', LOG);
});

const claimSchema = z.object({
  node: z.string(),
  state: z.string(),
  event: z.object({ id: z.string(), ltime: z.number() }),
});

/** Returns the stored state of these events, read through any node whose Consul is running. */
async function claims(ids: readonly string[]) {
  for (const node of NODES) {
    const { stdout, exitCode } = await runOn(node, ['consul-api', 'kv/covey/event/?recurse=1&stale=1']);
    if (exitCode !== 0 || !stdout.startsWith('[')) continue;
    const entries = JSON.parse(stdout) as { Value: string }[];
    return entries
      .map(({ Value }) => claimSchema.parse(JSON.parse(Buffer.from(Value, 'base64').toString())))
      .filter(({ event }) => ids.includes(event.id));
  }
  return [];
}

/**
 * Returns the IDs of the events that were deployed for an app, in chronological order. An event
 * whose deploy was restarted is listed once.
 */
async function handledEventIds(app: PublishedApp): Promise<string[]> {
  const lines: string[] = [];
  for (const node of NODES) lines.push(...(await runOn(node, ['cat', LOG])).stdout.split('\n'));
  return lines
    .filter((line) => line.includes(` ${app.name}-`))
    .toSorted()
    .map((line) => line.slice(line.indexOf(app.name) + app.name.length + 1))
    .filter((id, index, all) => id !== all[index - 1]);
}

it('events from three nodes are each handled once, in order per app, while peers and Consul restart', async () => {
  const total = APP_COUNT * EVENTS_PER_APP;
  const fired = await Promise.all(
    NODES.map(async (from, at) => {
      const firedByNode: { app: PublishedApp; id: string }[] = [];
      for (let i = at; i < total; i += NODES.length) {
        const app = apps[i % apps.length] as PublishedApp;
        const master = NODES[i % NODES.length];
        const payload = { repo: app.http, branch: 'master', master, update: true };
        const output = await must(from, 'consul', 'event', '-name=deploy', JSON.stringify(payload));
        firedByNode.push({ app, id: /Event ID: (\S+)/.exec(output)?.[1] ?? '' });
      }
      return firedByNode;
    }),
  );
  const events = fired.flat();
  const ids = events.map(({ id }) => id);
  expect(new Set(ids).size).toBe(total);
  const waitForFinished = (count: number) =>
    eventually(
      () => claims(ids),
      (all) => all.filter(({ state }) => state === 'done' || state === 'failed').length >= count,
      280_000,
    );

  await waitForFinished(1);
  await must('node1', 'docker', 'restart', '--time', '0', 'covey-peer');
  await waitForFinished(total * 0.2);
  await must(await consulLeader(), 'docker', 'restart', '--time', '0', 'covey-consul');
  await waitForFinished(total * 0.4);
  await must('node2', 'docker', 'restart', '--time', '0', 'covey-peer');
  await waitForFinished(total * 0.6);
  await must('node3', 'docker', 'restart', '--time', '0', 'covey-peer');
  const all = await waitForFinished(events.length);

  expect(all.filter(({ state }) => state !== 'done')).toEqual([]);
  for (const app of apps) {
    const idsOf = (some: typeof events) => some.filter((each) => each.app === app).map(({ id }) => id);
    const order = await handledEventIds(app);
    expect(order.toSorted()).toEqual(idsOf(events).toSorted());
    // Only the events fired from the same node have a defined order.
    for (const firedByNode of fired)
      expect(order.filter((id) => idsOf(firedByNode).includes(id))).toEqual(idsOf(firedByNode));
    expect((await record(app.name))?.deploy_id).toBe(order.at(-1));
  }
});
