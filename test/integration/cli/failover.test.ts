import { expect, test } from 'vitest';
import { covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

/** Runs `covey failover show` against a peer with these apps, and returns the calls that it has made. */
async function run(line: string, names: string[], slave = 'n2') {
  const calls: string[] = [];
  const apps = names.map((name) => ({ name, repo: `covey:${name}`, branch: 'up', master: 'n1', slave }));
  const last = {
    when: Date.now(),
    node: 'n2',
    tookMs: 4_200,
    found: 'web:80 responds with 200',
    comparison: 'skipped',
    comparisonDetail: 'n1 is down',
  };
  const peer = await startFakePeer({
    Apps: async () => ({ apps }),
    Failover: async ({ app }) => {
      calls.push(`show ${app}`);
      return { app, settings: { unreplicated: ['/srv'] }, test: last };
    },
    async *SetFailover({ app, failover, after }) {
      calls.push(`set ${app} ${failover} ${after}`.trim());
      yield { outcome: { app } };
    },
    async *TestFailover({ app }) {
      calls.push(`test ${app}`);
      yield { outcome: { app } };
    },
    ScheduleFailoverTest: async ({ app, every }) => {
      calls.push(`schedule ${app} ${every}`);
      return { app };
    },
    async *Deploy({ repo, master, fromReplica, sameCommit, planOnly, wait }) {
      const flags = Object.entries({ fromReplica, sameCommit, planOnly, wait }).filter(([, isSet]) => isSet);
      calls.push(`deploy ${repo} ${master} ${flags.map(([name]) => name).join(' ')}`);
      yield { outcome: { app: repo } };
    },
  });
  return { ...(await covey(['failover', ...line.split(' '), ...peerArgs(peer)])), calls };
}

test.each([
  ['test shop --every 7d', ['shop'], ['schedule shop 7d']],
  ['now shop --yes --wait', ['shop'], ['deploy covey:shop n2 fromReplica sameCommit wait']],
  ['now shop --plan', ['shop'], ['deploy covey:shop n2 fromReplica sameCommit planOnly']],
  ['on shop --after 1m', ['shop', 'on'], ['set shop on 1m', 'show shop']],
  ['show shop', ['shop', 'show'], ['show shop']],
  ['test test', ['test'], ['test test', 'show test']],
  ['test on', ['on'], ['test on', 'show on']],
])('covey failover %s, with the apps %j', async (line, apps, calls) => {
  expect(await run(line, apps)).toMatchObject({ exitCode: 0, calls });
});

test('a test prints its time, and the data that it does not cover', async () => {
  const { stdout } = await run('test shop', ['shop']);
  expect(stdout).toMatch(/last test: passed .* on n2, up in 4 s: web:80 responds with 200/);
  expect(stdout).toContain('comparison: not compared: n1 is down');
  expect(stdout).toContain('warning: A failover leaves the data in /srv behind.');
});

test.each([
  ['test', ['shop'], "missing required argument 'app'"],
  ['test shop --plan', ['shop'], "unknown option '--plan'"],
  ['test --every 7d', ['test'], "missing required argument 'app'"],
  ['now shop', ['shop'], 'Cannot ask for confirmation'],
  ['now shop --yes', ['shop'], 'it has no replica'],
])('covey failover %s is rejected with the apps %j', async (line, apps, message) => {
  const { exitCode, stderr, calls } = await run(line, apps, '');
  expect([exitCode === 0, stderr, calls]).toEqual([false, expect.stringContaining(message), []]);
});
