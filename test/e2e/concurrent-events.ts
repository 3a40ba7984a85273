import { expect } from 'vitest';
import { z } from 'zod';
import { consulLeader } from './moves.ts';
import {
  composeFile,
  covey,
  destroy,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
  record,
  runOn,
} from './support.ts';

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

async function publishApps(count: number): Promise<PublishedApp[]> {
  for (const node of NODES) await must(node, 'rm', '-f', LOG);
  const apps: PublishedApp[] = [];
  for (let i = 0; i < count; i++) {
    const name = `events-${i}`;
    apps.push(
      await publish(name, { compose: statelessCompose(`${name}.lab`), files: { 'update.sh': script } }),
    );
  }
  await Promise.all(apps.map(({ http }) => destroy(http)));
  return apps;
}

async function cleanUp(apps: readonly PublishedApp[]): Promise<void> {
  for (const node of NODES) {
    await must(node, 'docker', 'start', 'covey-consul', 'covey-peer');
    await eventually(
      () => covey(node, 'health'),
      ({ exitCode }) => exitCode === 0,
    );
  }
  await Promise.all(apps.map(({ http }) => destroy(http)));
}

const claimSchema = z.object({
  node: z.string(),
  state: z.string(),
  event: z.object({ id: z.string(), ltime: z.number() }),
});

/** Returns the stored state of these events, read through any node whose Consul is running. */
async function claims(ids: readonly string[]) {
  for (const node of NODES) {
    const { stdout, exitCode } = await runOn(node, [...['consul-api', 'kv/covey/event/?recurse=1&stale=1']]);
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

/**
 * Fires deploy events from three nodes while peers and Consul restart. Checks that each event is
 * handled once, and that each app's events are handled in order.
 * @param count the number of apps
 * @param rounds the number of events per app
 */
export async function expectEventsHandledOnce(count: number, rounds: number): Promise<void> {
  const apps = await publishApps(count);
  try {
    await fireAndCheck(apps, rounds);
  } finally {
    await cleanUp(apps);
  }
}

async function fireAndCheck(apps: readonly PublishedApp[], rounds: number): Promise<void> {
  const total = apps.length * rounds;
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
}
