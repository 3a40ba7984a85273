import { describe, expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import type { ClusterView } from '../../../../src/cluster/view.ts';
import type { Container } from '../../../../src/docker/engine.ts';
import { CoveyError, type ErrorCode } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { runPasses } from './loop-fixture.ts';

const view = (more: object = {}, rest: Partial<ClusterView> = {}): ClusterView => ({
  apps: [
    {
      name: 'a_m.1',
      index: 1,
      record: parseRecord(
        'a_m.1',
        JSON.stringify({
          repo_url: 'u',
          branch: 'm',
          master: 'n2',
          commit: 'c',
          deploy_id: 'now',
          balanced: { nodes: ['n2', 'n1'], services: ['web'], hosts: [] },
          ...more,
        }),
      ),
    },
  ],
  maintenance: new Set(),
  members: [],
  ...rest,
});
const container = (more: Partial<Container> = {}) =>
  ({
    project: 'am1',
    service: 'web',
    workingDir: '/deploy/a_m.1-now',
    state: 'running',
    ...more,
  }) as Container;

/** Runs one pass on node n1. Returns the apps whose services it updated, and its warnings. */
async function runOnePass(
  clusterView: ClusterView,
  {
    containers = [],
    isLocked = false,
    fails = '',
    code = 'unavailable',
  }: { containers?: Container[]; isLocked?: boolean; fails?: string; code?: ErrorCode },
) {
  const followed: string[] = [];
  const warnings: string[] = [];
  await runPasses([clusterView], {
    engine: { containers: async () => containers, stopContainer: async () => undefined },
    locks: { holder: async () => (isLocked ? { node: 'n2' } : undefined) },
    // The cleanup removes nothing, as if it had failed.
    leave: async () => undefined,
    compose: { up: async () => undefined },
    follow: async (app: string) => {
      if (fails) throw new CoveyError(code, fails);
      followed.push(app);
    },
    logger: createLogger({ level: 'warn' }, { write: (line) => warnings.push(JSON.parse(line).msg) }),
  });
  return { followed, warnings };
}

describe.concurrent('a node that runs services of an app in addition to the master', () => {
  it.each<[string, ClusterView, Parameters<typeof runOnePass>[1], string[]]>([
    ['starts the services of a release that was deployed while it was offline', view(), {}, ['a_m.1']],
    ['does not update services that match the record', view(), { containers: [container()] }, []],
    [
      'updates services of an older release',
      view(),
      { containers: [container({ workingDir: '/deploy/a_m.1-old' })] },
      ['a_m.1'],
    ],
    [
      'starts services that did not start after the boot',
      view(),
      { containers: [container({ state: 'exited' })] },
      ['a_m.1'],
    ],
    [
      'ignores a one-off container of an older release',
      view(),
      { containers: [container(), container({ oneOff: true, workingDir: '/deploy/a_m.1-old' })] },
      [],
    ],
    [
      'starts the service if only a one-off container of it exists',
      view(),
      { containers: [container({ oneOff: true })] },
      ['a_m.1'],
    ],
    [
      'starts the service if only another app has a service of that name',
      view(),
      { containers: [container({ project: 'bm1' })] },
      ['a_m.1'],
    ],
    ['does not update services while an operation holds the lock', view(), { isLocked: true }, []],
    [
      'does not update services until its leftovers as the former master are removed',
      view(),
      { containers: [container({ workingDir: '/deploy/a_m.1-old' }), container({ service: 'db' })] },
      [],
    ],
    [
      'returns to load balancing if an interrupted operation took it out',
      view({}, { balance: new Map([['a_m.1', { out: 'gone' }]]) }),
      { containers: [container()] },
      ['a_m.1'],
    ],
    ['does not update services if it is the master', view({ master: 'n1' }), {}, []],
    ['does not update services if the app is not balanced', view({ balanced: null }), {}, []],
  ])('%s', async (_what, clusterView, options, expected) => {
    expect((await runOnePass(clusterView, options)).followed).toEqual(expected);
  });

  it('logs a warning if the update fails', async () => {
    expect(await runOnePass(view(), { fails: 'n2 is away' })).toEqual({
      followed: [],
      warnings: ["Cannot update the app's services to the current release: n2 is away."],
    });
  });

  it.each(['locked', 'cancelled'] as const)(
    'logs no warning if the update yields to an operation (%s)',
    async (code) => {
      expect((await runOnePass(view(), { fails: 'by n3', code })).warnings).toEqual([]);
    },
  );
});

/** Runs one pass per view with an update that fails. Returns the number of attempts. */
async function countAttempts(views: readonly ClusterView[], fails: CoveyError): Promise<number> {
  let attempts = 0;
  await runPasses(views, {
    follow: async () => {
      attempts++;
      throw fails;
    },
  });
  return attempts;
}

/**
 * Runs one pass for each container state of app `b`, while the update of app `a` fails. Returns the
 * apps for which an update was attempted.
 */
async function attemptsWithFailingApp(states: readonly Container['state'][]): Promise<string[]> {
  const [a] = view().apps;
  if (!a) return expect.unreachable();
  const clusterView = view({}, { apps: [a, { ...a, name: 'b_m.1' }] });
  const attempts: string[] = [];
  let state: Container['state'] = '';
  await runPasses(
    states.map(() => clusterView),
    {
      engine: {
        containers: async () => [container({ project: 'bm1', workingDir: '/deploy/b_m.1-now', state })],
      },
      follow: async (app: string) => {
        attempts.push(app);
        if (app === 'a_m.1') throw new CoveyError('failed', 'no such image');
      },
    },
    (pass) => {
      state = states[pass - 1] ?? '';
    },
  );
  return attempts;
}

describe.concurrent('a balanced app, while the update of another app fails', () => {
  it('stays stopped if a user stopped it', async () => {
    expect(await attemptsWithFailingApp(['running', 'exited'])).toEqual(['a_m.1']);
  });

  it('is started only once if it did not start after the boot', async () => {
    expect(await attemptsWithFailingApp(['exited', 'exited', 'exited'])).toEqual(['a_m.1', 'b_m.1']);
  });
});

describe.concurrent('an unsuccessful update of services', () => {
  const failure = new CoveyError('failed', 'no such image');
  const next = view();
  for (const app of next.apps) app.index = 2;

  it.each<[string, readonly ClusterView[], CoveyError, number]>([
    ['is not retried on every pass', [view(), view(), view()], failure, 1],
    ['is retried immediately for a new release', [view(), next, next], failure, 2],
    [
      'is retried on every pass if it yielded to an operation',
      [view(), view(), view()],
      new CoveyError('cancelled', 'wanted'),
      3,
    ],
  ])('%s', async (_what, views, thrown, expected) => {
    expect(await countAttempts(views, thrown)).toBe(expected);
  });
});
