import { expect, it, onTestFinished, vi } from 'vitest';
import { failedUpdateIn } from '../../../../src/app/cron-runs.ts';
import { parseOperations } from '../../../../src/app/history.ts';
import { projectOf } from '../../../../src/app/identity.ts';
import { parseRecord } from '../../../../src/app/record.ts';
import type { View } from '../../../../src/cluster/view.ts';
import type { Kv } from '../../../../src/consul/kv.ts';
import type { Container } from '../../../../src/docker/containers.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { commands, type UpdateByClock } from '../../../../src/peer/schedule/commands.ts';
import { createKeys } from '../../../support/plain-kv.ts';

const APP = 'shop_master.12345';
const MINUTE = 60_000;

/** As `deploy_date` has it. */
const deployed = (at: number) =>
  new Date(at)
    .toISOString()
    .replace(/(T..):(..):/, '$1$2')
    .replace('Z', '000');

function viewOf(at: number, schedule = '* * * * *', names = ['mail']): View {
  const cron = names.map((name) => ({ name, schedule, timezone: 'UTC', service: 'web', command: ['send'] }));
  const about = { repo_url: 'r', branch: 'b', master: 'node1', deploy_date: deployed(at), cron };
  const record = parseRecord(APP, JSON.stringify(about));
  return { apps: [{ name: APP, index: 1, record }], maintenance: new Set(), members: [] };
}

/** Nodes over one Consul. `answer`: what the command does, wherever it runs. */
function cluster(
  answer: () => Promise<{ exitCode: number; stdout: string; stderr: string }>,
  update: UpdateByClock = async () => undefined,
) {
  const { entries, apply } = createKeys();
  const kv: Pick<Kv, 'get' | 'cas' | 'transaction'> = {
    get: async (key) => entries.get(key),
    cas: async (key, value, index) => {
      const written = apply([{ op: 'cas', key, value, index }]);
      return written.ok ? written.indexes.get(key) : undefined;
    },
    transaction: async (ops) => apply(ops),
  };
  const ran: string[] = [];
  const container = { id: 'c1', service: 'web', state: 'running', project: projectOf(APP), oneOff: false };
  const containers = [container as Container];
  const on = (node: string) =>
    commands({
      node,
      kv,
      update,
      logger: createLogger({ level: 'silent' }),
      engine: {
        containers: async () => containers,
        exec: async (id, argv) => {
          ran.push([node, id, ...argv].join(' '));
          return answer();
        },
      },
    });
  const history = () =>
    parseOperations('', entries.get(`covey/history/${APP}`)?.value ?? '{"operations":[]}');
  const stored = () => entries.get(`covey/cron/${APP}`)?.value ?? '{}';
  return { on, ran, containers, history, apply, stored };
}

const fine = async () => ({ exitCode: 0, stdout: 'sent 3\n', stderr: '' });
const { signal } = new AbortController();

async function only(kind: ReturnType<typeof commands>, view: View) {
  const [job, ...others] = await kind.jobs(view);
  expect(others).toEqual([]);
  if (job === undefined) throw new Error('there is no job');
  return job;
}

it('is due after the deploy, runs, and is due again after that', async () => {
  const { on, ran, history } = cluster(fine);
  const node = on('node1');
  const view = viewOf(Date.now() - 5 * MINUTE);
  const job = await only(node, view);
  expect(job.due).toBeLessThan(Date.now());
  expect(await job.run(signal)).toBe('done');
  expect(ran).toEqual(['node1 c1 send']);
  expect((await only(node, view)).due).toBeGreaterThan(Date.now());
  expect(history()).toMatchObject([
    { operation: 'cron mail', by: 'node1', outcome: 'done', output: 'sent 3' },
  ]);
  // A peer that has started anew goes by what is written.
  expect((await only(on('node1'), view)).due).toBeGreaterThan(Date.now());
  expect(await on('node2').jobs(view)).toEqual([]);
});

it('begins on one node alone, though two think that they are its master', async () => {
  const { on, ran } = cluster(fine);
  const view = viewOf(Date.now() - 5 * MINUTE);
  const jobs = await Promise.all([on('node1'), on('node1')].map((node) => only(node, view)));
  const outcomes = await Promise.all(jobs.map((job) => job.run(signal)));
  expect(outcomes.toSorted()).toEqual(['done', 'soon']);
  expect(ran).toHaveLength(1);
});

it('another schedule counts from the deploy that brought it', async () => {
  const { on } = cluster(fine);
  const node = on('node1');
  await (await only(node, viewOf(Date.now() - 5 * MINUTE))).run(signal);
  const now = Date.now();
  const hour = new Date(now).getUTCHours();
  // Earlier in this hour, and not again before tomorrow.
  const { due } = await only(node, viewOf(now, `${new Date(now).getUTCMinutes()} ${hour} * * *`));
  expect(due).toBeGreaterThan(now);
});

it.each([
  [
    'a failure',
    async () => ({ exitCode: 3, stdout: '', stderr: 'no route' }),
    '3.\n    no route',
    '3. [output: no route]',
  ],
  [
    'silence',
    async () => ({ exitCode: 1, stdout: '', stderr: '' }),
    '1. There was no output.',
    '1. There was no output',
  ],
])('%s is told in the history, and by the node until it works again', async (_, failing, text, line) => {
  let answer = failing;
  const { on, history } = cluster(() => answer());
  const node = on('node1');
  const look = async () => (await node.checks[0]?.look(signal))?.found;
  const job = await only(node, viewOf(Date.now() - 5 * MINUTE));
  expect(await job.run(signal)).toBe('done');
  expect(history()).toMatchObject([{ outcome: 'failed', error: { message: `mail exited with ${text}` } }]);
  expect(await look()).toBe(`cron job mail of ${APP} failed: mail exited with ${line}`);
  answer = fine;
  await (await only(node, viewOf(Date.now() - 5 * MINUTE))).run(signal);
  expect(await look()).toBe('no cron job or scheduled update has failed');
});

it('says so where its service does not run', async () => {
  const { on, containers, history, ran } = cluster(fine);
  containers.length = 0;
  await (await only(on('node1'), viewOf(Date.now() - 5 * MINUTE))).run(signal);
  expect(history()).toMatchObject([
    { error: { message: 'mail cannot run, because service web is not running on this node.' } },
  ]);
  expect(ran).toEqual([]);
});

it('commands that are due at the same moment all run, and each failure is told', async () => {
  const { on, ran } = cluster(async () => ({ exitCode: 1, stdout: '', stderr: 'a\nb' }));
  const node = on('node1');
  const jobs = await node.jobs(viewOf(Date.now() - 5 * MINUTE, '* * * * *', ['one', 'two', 'three']));
  expect(await Promise.all(jobs.map((job) => job.run(signal)))).toEqual(['done', 'done', 'done']);
  expect(ran).toHaveLength(3);
  const found = (await node.checks[0]?.look(signal))?.found ?? '';
  expect(found.match(/exited with 1\. \[output: a \| b\]/g)).toHaveLength(3);
});

it('what cannot be read in Consul begins anew', async () => {
  const { on, ran, apply } = cluster(fine);
  apply([{ op: 'set', key: `covey/cron/${APP}`, value: 'broken' }]);
  expect(await (await only(on('node1'), viewOf(Date.now() - 5 * MINUTE))).run(signal)).toBe('done');
  expect(ran).toHaveLength(1);
});

it('takes newer images when the compose file says so, and passes on those that did not come up', async () => {
  const asked: (string | undefined)[] = [];
  const ends = [{ error: 'no disk', tried: 'a@1' }, { error: 'they wait' }, undefined];
  const { on, history } = cluster(fine, async (_, tried) => {
    asked.push(tried);
    return ends[asked.length - 1];
  });
  const node = on('node1');
  const viewAt = (at: number) => {
    const view = viewOf(at, '* * * * *', []);
    const update = { schedule: '* * * * *', timezone: 'UTC' };
    return {
      ...view,
      apps: view.apps.map((app) => ('record' in app ? { ...app, record: { ...app.record, update } } : app)),
    };
  };
  const view = viewAt(Date.now() - 5 * MINUTE);
  const job = await only(node, view);
  expect(job.due).toBeLessThan(Date.now());
  expect(await job.run(signal)).toBe('done');
  for (let more = 0; more < 2; more++) await (await only(node, view)).run(signal);
  expect(asked).toEqual([undefined, 'a@1', 'a@1']);
  // The deploy itself is in the history.
  expect(history()).toEqual([]);
});

/** An app with a weekly update that is overdue. */
function weeklyUpdate(): View {
  const view = viewOf(Date.now() - 8 * 24 * 60 * MINUTE, '', []);
  const update = { schedule: `0 0 * * ${(new Date().getUTCDay() + 4) % 7}`, timezone: 'UTC' };
  const apps = view.apps.map((app) =>
    'record' in app ? { ...app, record: { ...app.record, update } } : app,
  );
  return { ...view, apps };
}

it('retries a failed update with a growing delay, and stores the failure until one succeeds', async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const since = Date.now();
  const whileRunning: unknown[] = [];
  let outcome: { error: string } | undefined = { error: 'update: 429' };
  const { on, stored } = cluster(fine, async () => {
    whileRunning.push(failedUpdateIn(stored())?.error);
    return outcome;
  });
  const view = weeklyUpdate();
  const delays: number[] = [];
  for (let attempt = 0; attempt < 8; attempt++) {
    // A new instance each time: the retry must survive a restart of the peer.
    await (await only(on('node1'), view)).run(signal);
    const { due } = await only(on('node1'), view);
    expect(failedUpdateIn(stored())).toEqual({ error: 'update: 429', since, retryAt: due });
    delays.push((due - Date.now()) / MINUTE);
    vi.setSystemTime(due);
  }
  expect(delays).toEqual([15, 15, 30, 60, 120, 240, 360, 360]);
  expect(whileRunning.slice(0, 2)).toEqual([undefined, 'update: 429']);
  outcome = undefined;
  await (await only(on('node1'), view)).run(signal);
  expect(failedUpdateIn(stored())).toBeUndefined();
  expect((await only(on('node1'), view)).due).toBeGreaterThan(Date.now() + 24 * 60 * MINUTE);
});

it.each([
  ['its images did not start', { tried: 'a@1' }],
  ['it interrupted the app', { disrupted: true }],
])('does not retry an update before its next scheduled time if %s', async (_, how) => {
  const { on, stored } = cluster(fine, async () => ({ error: 'update: unhealthy', ...how }));
  const view = weeklyUpdate();
  await (await only(on('node1'), view)).run(signal);
  expect(failedUpdateIn(stored())?.error).toBe('update: unhealthy');
  expect((await only(on('node1'), view)).due).toBeGreaterThan(Date.now() + 24 * 60 * MINUTE);
});
