import { describe, expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import type { View } from '../../../../src/cluster/view.ts';
import type { Container } from '../../../../src/docker/engine.ts';
import { CoveyError, type ErrorCode } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { looks } from './boot-node.ts';

const view = (more: object = {}, rest: Partial<View> = {}): View => ({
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

/** Shows node n1 one view; the apps that it brought to their release, and what it warned of. */
async function follows(
  shown: View,
  {
    containers = [],
    isLocked = false,
    fails = '',
    code = 'unavailable',
  }: { containers?: Container[]; isLocked?: boolean; fails?: string; code?: ErrorCode },
) {
  const followed: string[] = [];
  const warnings: string[] = [];
  await looks([shown], {
    engine: { containers: async () => containers, stopContainer: async () => undefined },
    locks: { holder: async () => (isLocked ? { node: 'n2' } : undefined) },
    // What is left of a whole app here stays, as where that fails.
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

describe.concurrent('of an app on several nodes one that is not its master', () => {
  it.each<[string, View, Parameters<typeof follows>[1], string[]]>([
    ['starts what this node was away for', view(), {}, ['a_m.1']],
    ['leaves what is as recorded', view(), { containers: [container()] }, []],
    [
      'brings an older release to the recorded one',
      view(),
      { containers: [container({ workingDir: '/deploy/a_m.1-old' })] },
      ['a_m.1'],
    ],
    [
      'starts what did not start with the machine',
      view(),
      { containers: [container({ state: 'exited' })] },
      ['a_m.1'],
    ],
    [
      'does not mind what was run by hand and left there',
      view(),
      { containers: [container(), container({ oneOff: true, workingDir: '/deploy/a_m.1-old' })] },
      [],
    ],
    [
      'does not take it for the service either',
      view(),
      { containers: [container({ oneOff: true })] },
      ['a_m.1'],
    ],
    [
      'does not take the services of another app for its own',
      view(),
      { containers: [container({ project: 'bm1' })] },
      ['a_m.1'],
    ],
    ['leaves it to an operation that is at work', view(), { isLocked: true }, []],
    [
      'waits until what is left of the whole app is gone',
      view(),
      { containers: [container({ workingDir: '/deploy/a_m.1-old' }), container({ service: 'db' })] },
      [],
    ],
    [
      'puts back what an operation that died had taken out',
      view({}, { balance: new Map([['a_m.1', { out: 'gone' }]]) }),
      { containers: [container()] },
      ['a_m.1'],
    ],
    ['has nothing to do on the master', view({ master: 'n1' }), {}, []],
    ['has nothing to do where the app is on others', view({ balanced: null }), {}, []],
  ])('%s', async (_what, shown, about, expected) => {
    expect((await follows(shown, about)).followed).toEqual(expected);
  });

  it('says what keeps it from that', async () => {
    expect(await follows(view(), { fails: 'n2 is away' })).toEqual({
      followed: [],
      warnings: ["Cannot update the app's services to the current release: n2 is away."],
    });
  });

  it.each(['locked', 'cancelled'] as const)('says nothing where it gives way (%s)', async (code) => {
    expect((await follows(view(), { fails: 'by n3', code })).warnings).toEqual([]);
  });
});

/** How often it is tried at these views, one after the other. */
async function tries(views: readonly View[], fails: CoveyError): Promise<number> {
  let tried = 0;
  await looks(views, {
    follow: async () => {
      tried++;
      throw fails;
    },
  });
  return tried;
}

/**
 * A look for each state of app `b`, one after the other, while app `a` cannot follow; which of them
 * were tried.
 */
async function besideOneThatFails(states: readonly Container['state'][]): Promise<string[]> {
  const [a] = view().apps;
  if (!a) return expect.unreachable();
  const shown = view({}, { apps: [a, { ...a, name: 'b_m.1' }] });
  const tried: string[] = [];
  let state: Container['state'] = '';
  await looks(
    states.map(() => shown),
    {
      engine: {
        containers: async () => [container({ project: 'bm1', workingDir: '/deploy/b_m.1-now', state })],
      },
      follow: async (app: string) => {
        tried.push(app);
        if (app === 'a_m.1') throw new CoveyError('failed', 'no such image');
      },
    },
    (look) => {
      state = states[look - 1] ?? '';
    },
  );
  return tried;
}

describe.concurrent('beside an app that cannot follow', () => {
  it('what somebody has stopped stays so', async () => {
    expect(await besideOneThatFails(['running', 'exited'])).toEqual(['a_m.1']);
  });

  it('what did not start with the machine is started once', async () => {
    expect(await besideOneThatFails(['exited', 'exited', 'exited'])).toEqual(['a_m.1', 'b_m.1']);
  });
});

describe.concurrent('what cannot follow', () => {
  const failure = new CoveyError('failed', 'no such image');
  const next = view();
  for (const app of next.apps) app.index = 2;

  it.each<[string, readonly View[], CoveyError, number]>([
    ['is not tried at each look', [view(), view(), view()], failure, 1],
    ['is tried at once when there is a new release', [view(), next, next], failure, 2],
    [
      'is tried at each look where it gave way',
      [view(), view(), view()],
      new CoveyError('cancelled', 'wanted'),
      3,
    ],
  ])('%s', async (_what, views, thrown, expected) => {
    expect(await tries(views, thrown)).toBe(expected);
  });
});
