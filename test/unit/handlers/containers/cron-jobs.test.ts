import { expect, it, onTestFinished, vi } from 'vitest';
import { failedUpdateIn } from '../../../../src/app/cron-runs.ts';
import { parseOperations } from '../../../../src/app/history.ts';
import { projectOf } from '../../../../src/app/identity.ts';
import { parseRecord } from '../../../../src/app/record.ts';
import type { ClusterView } from '../../../../src/cluster/view.ts';
import type { Kv } from '../../../../src/consul/kv.ts';
import type { Container } from '../../../../src/docker/containers.ts';
import { cronJobs } from '../../../../src/handlers/containers/cron-jobs.ts';
import type { RunScheduledUpdate } from '../../../../src/handlers/images/scheduled-update.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { createKeyStore } from '../../../support/fake-kv.ts';

const APP = 'shop_master.12345';
const MINUTE = 60_000;

/** Formats a time as a record's `deploy_date`. */
const deployDate = (at: number) =>
  new Date(at)
    .toISOString()
    .replace(/(T..):(..):/, '$1$2')
    .replace('Z', '000');

function viewOf(at: number, schedule = '* * * * *', names = ['mail'], more = {}): ClusterView {
  const cron = names.map((name) => ({ name, schedule, timezone: 'UTC', service: 'web', command: ['send'] }));
  const fields = { repo_url: 'r', branch: 'b', master: 'node1', deploy_date: deployDate(at), cron };
  const record = parseRecord(APP, JSON.stringify({ ...fields, ...more }));
  return { apps: [{ name: APP, index: 1, record }], maintenance: new Set(), members: [] };
}

/** Creates nodes that share one Consul. `exec` gives the result of the command on any node. */
function cluster(
  exec: () => Promise<{ exitCode: number; stdout: string; stderr: string }>,
  update: RunScheduledUpdate = async () => undefined,
) {
  const { entries, apply } = createKeyStore();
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
    cronJobs({
      node,
      kv,
      update,
      deployRoot: '/deploy',
      compose: {
        redactor: async (dir) => {
          if (dir !== `/deploy/${APP}-1`) throw new Error('The key is missing.');
          return (text) => text.replaceAll('correct horse', 'HIDDEN');
        },
      },
      logger: createLogger({ level: 'silent' }),
      engine: {
        containers: async () => containers,
        exec: async (id, argv) => {
          ran.push([node, id, ...argv].join(' '));
          return exec();
        },
      },
    });
  const history = () =>
    parseOperations('', entries.get(`covey/history/${APP}`)?.value ?? '{"operations":[]}');
  const stored = () => entries.get(`covey/cron/${APP}`)?.value ?? '{}';
  return { on, ran, containers, history, apply, stored };
}

const succeeds = async () => ({ exitCode: 0, stdout: 'sent 3\n', stderr: '' });
const { signal } = new AbortController();

async function onlyJob(kind: ReturnType<typeof cronJobs>, view: ClusterView) {
  const [job, ...others] = await kind.jobs(view);
  expect(others).toEqual([]);
  if (job === undefined) throw new Error('there is no job');
  return job;
}

it('runs a cron job that became due after the deploy, records it and schedules the next run', async () => {
  const { on, ran, history } = cluster(succeeds);
  const node = on('node1');
  const view = viewOf(Date.now() - 5 * MINUTE);
  const job = await onlyJob(node, view);
  expect(job.due).toBeLessThan(Date.now());
  expect(await job.run(signal)).toBe('done');
  expect(ran).toEqual(['node1 c1 send']);
  expect((await onlyJob(node, view)).due).toBeGreaterThan(Date.now());
  expect(history()).toMatchObject([
    { operation: 'cron mail', by: 'node1', outcome: 'done', output: 'sent 3' },
  ]);
  // A restarted peer uses the stored time of the last run.
  expect((await onlyJob(on('node1'), view)).due).toBeGreaterThan(Date.now());
  expect(await on('node2').jobs(view)).toEqual([]);
});

it('runs a cron job only once if two nodes both consider themselves the master', async () => {
  const { on, ran } = cluster(succeeds);
  const view = viewOf(Date.now() - 5 * MINUTE);
  const jobs = await Promise.all([on('node1'), on('node1')].map((node) => onlyJob(node, view)));
  const outcomes = await Promise.all(jobs.map((job) => job.run(signal)));
  expect(outcomes.toSorted()).toEqual(['done', 'soon']);
  expect(ran).toHaveLength(1);
});

it('counts a changed schedule from the deploy that introduced it', async () => {
  const { on } = cluster(succeeds);
  const node = on('node1');
  await (await onlyJob(node, viewOf(Date.now() - 5 * MINUTE))).run(signal);
  const now = Date.now();
  const hour = new Date(now).getUTCHours();
  // This time has just passed, and does not recur before tomorrow.
  const { due } = await onlyJob(node, viewOf(now, `${new Date(now).getUTCMinutes()} ${hour} * * *`));
  expect(due).toBeGreaterThan(now);
});

it.each([
  [
    'a failure with output',
    async () => ({ exitCode: 3, stdout: '', stderr: 'no route' }),
    '3.\n    no route',
    '3. [output: no route]',
  ],
  [
    'a failure without output',
    async () => ({ exitCode: 1, stdout: '', stderr: '' }),
    '1. There was no output.',
    '1. There was no output',
  ],
])(
  "reports %s in the history, and in the node's check until the job succeeds",
  async (_, failing, text, line) => {
    let exec = failing;
    const { on, history } = cluster(() => exec());
    const node = on('node1');
    const runCheck = async () => (await node.checks[0]?.run(signal))?.found;
    const job = await onlyJob(node, viewOf(Date.now() - 5 * MINUTE));
    expect(await job.run(signal)).toBe('done');
    expect(history()).toMatchObject([{ outcome: 'failed', error: { message: `mail exited with ${text}` } }]);
    expect(await runCheck()).toBe(`cron job mail of ${APP} failed: mail exited with ${line}`);
    exec = succeeds;
    await (await onlyJob(node, viewOf(Date.now() - 5 * MINUTE))).run(signal);
    expect(await runCheck()).toBe('no cron job or scheduled update has failed');
  },
);

it("records an error if the job's service is not running", async () => {
  const { on, containers, history, ran } = cluster(succeeds);
  containers.length = 0;
  await (await onlyJob(on('node1'), viewOf(Date.now() - 5 * MINUTE))).run(signal);
  expect(history()).toMatchObject([
    { error: { message: 'mail cannot run, because service web is not running on this node.' } },
  ]);
  expect(ran).toEqual([]);
});

it('runs all cron jobs that are due at the same time, and reports each failure', async () => {
  const { on, ran } = cluster(async () => ({ exitCode: 1, stdout: '', stderr: 'a\nb' }));
  const node = on('node1');
  const jobs = await node.jobs(viewOf(Date.now() - 5 * MINUTE, '* * * * *', ['one', 'two', 'three']));
  expect(await Promise.all(jobs.map((job) => job.run(signal)))).toEqual(['done', 'done', 'done']);
  expect(ran).toHaveLength(3);
  const found = (await node.checks[0]?.run(signal))?.found ?? '';
  expect(found.match(/exited with 1\. \[output: a \| b\]/g)).toHaveLength(3);
});

it('runs a cron job if its stored state is unreadable', async () => {
  const { on, ran, apply } = cluster(succeeds);
  apply([{ op: 'set', key: `covey/cron/${APP}`, value: 'broken' }]);
  expect(await (await onlyJob(on('node1'), viewOf(Date.now() - 5 * MINUTE))).run(signal)).toBe('done');
  expect(ran).toHaveLength(1);
});

it('runs the scheduled update, and passes the images that failed to start to later runs', async () => {
  const triedImages: (string | undefined)[] = [];
  const outcomes = [{ error: 'no disk', tried: 'a@1' }, { error: 'they wait' }, undefined];
  const { on, history } = cluster(succeeds, async (_, { tried }) => {
    triedImages.push(tried);
    return outcomes[triedImages.length - 1];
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
  const job = await onlyJob(node, view);
  expect(job.due).toBeLessThan(Date.now());
  expect(await job.run(signal)).toBe('done');
  for (let more = 0; more < 2; more++) await (await onlyJob(node, view)).run(signal);
  expect(triedImages).toEqual([undefined, 'a@1', 'a@1']);
  // The deploy writes its own history entry, so the job adds none.
  expect(history()).toEqual([]);
});

/** An app with a weekly update that is overdue. */
function weeklyUpdate(): ClusterView {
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
  const { on, stored } = cluster(succeeds, async () => {
    whileRunning.push(failedUpdateIn(stored())?.error);
    return outcome;
  });
  const view = weeklyUpdate();
  const delays: number[] = [];
  for (let attempt = 0; attempt < 8; attempt++) {
    // A new instance each time: the retry must survive a restart of the peer.
    await (await onlyJob(on('node1'), view)).run(signal);
    const { due } = await onlyJob(on('node1'), view);
    expect(failedUpdateIn(stored())).toEqual({ error: 'update: 429', since, retryAt: due });
    delays.push((due - Date.now()) / MINUTE);
    vi.setSystemTime(due);
  }
  expect(delays).toEqual([15, 15, 30, 60, 120, 240, 360, 360]);
  expect(whileRunning.slice(0, 2)).toEqual([undefined, 'update: 429']);
  outcome = undefined;
  await (await onlyJob(on('node1'), view)).run(signal);
  expect(failedUpdateIn(stored())).toBeUndefined();
  expect((await onlyJob(on('node1'), view)).due).toBeGreaterThan(Date.now() + 24 * 60 * MINUTE);
});

it.each([
  ['its images did not start', { tried: 'a@1' }],
  ['it interrupted the app', { disrupted: true }],
  ['an image is in no registry', { isLasting: true }],
])('does not retry an update before its next scheduled time if %s', async (_, failure) => {
  const { on, stored } = cluster(succeeds, async () => ({ error: 'update: unhealthy', ...failure }));
  const view = weeklyUpdate();
  await (await onlyJob(on('node1'), view)).run(signal);
  expect(failedUpdateIn(stored())?.error).toBe('update: unhealthy');
  expect((await onlyJob(on('node1'), view)).due).toBeGreaterThan(Date.now() + 24 * 60 * MINUTE);
});

it.each([
  ['succeeds', 0, '1', 'HIDDEN'],
  ['fails', 1, '1', 'HIDDEN'],
  ['runs while the variables cannot be read', 0, '2', 'The output is hidden'],
])('stores no value of a variable if a cron job %s', async (_, exitCode, release, expected) => {
  const stdout = 'wrong password: correct horse';
  const { on, ran, history, stored } = cluster(async () => ({ exitCode, stdout, stderr: '' }));
  const more = { deploy_id: release, settings: { variables: { version: 'v', names: [] } } };
  const job = await onlyJob(on('node1'), viewOf(Date.now() - 5 * MINUTE, undefined, undefined, more));
  await job.run(signal);
  expect(ran).toHaveLength(1);
  expect(JSON.stringify(history())).toContain(expected);
  expect(JSON.stringify([history(), stored()])).not.toContain('horse');
});

it('skips the runs of a stopped service, and does not make up for them after the start', async () => {
  const { on, ran, history } = cluster(succeeds);
  const node = on('node1');
  const deployedAt = Date.now() - 5 * MINUTE;
  const stopped = { by: 'alice', at: 1, services: ['web'] };
  const job = await onlyJob(node, viewOf(deployedAt, '* * * * *', ['mail'], { stopped }));
  expect(await job.run(signal)).toBe('done');
  expect([ran, history()]).toEqual([[], []]);
  expect((await onlyJob(node, viewOf(deployedAt))).due).toBeGreaterThan(Date.now());
});

it('counts a schedule from the time at which `covey app update` has set it', async () => {
  const overrides = { schedule: '* * * * *', since: Date.now() };
  const view = viewOf(Date.now() - 5 * MINUTE, '', [], { update_overrides: overrides });
  const { due } = await onlyJob(cluster(succeeds).on('node1'), view);
  expect(due).toBe(Math.floor(overrides.since / MINUTE + 1) * MINUTE);
});

it('reports images that failed their rehearsal, and only checks them again after a deploy', async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const failure = { error: 'web exited', tried: 'a@1', triedError: 'web exited', triedInRehearsal: true };
  const checksOnly: unknown[] = [];
  const node = cluster(succeeds, async (_, { onlyChecks }) => {
    checksOnly.push(onlyChecks);
    return onlyChecks ? undefined : failure;
  }).on('node1');
  const findings = async () => (await node.checks[0]?.run(signal))?.apps;
  const view = weeklyUpdate();
  await (await onlyJob(node, view)).run(signal);
  const hint = expect.stringContaining('--rehearse-first off');
  expect(await findings()).toMatchObject([{ reason: 'update-failed', subject: 'a@1', hint }]);

  vi.advanceTimersByTime(MINUTE);
  const apps = view.apps.map((app) =>
    'record' in app ? { ...app, record: { ...app.record, deploy_date: deployDate(Date.now()) } } : app,
  );
  const job = await onlyJob(node, { ...view, apps });
  expect(job.due).toBe(0);
  await job.run(signal);
  expect(checksOnly).toEqual([false, true]);
  expect(await findings()).toBeUndefined();
  expect((await onlyJob(node, { ...view, apps })).due).toBeGreaterThan(Date.now());
});
