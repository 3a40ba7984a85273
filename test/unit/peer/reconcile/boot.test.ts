import { describe, expect, it } from 'vitest';
import type { ClusterView } from '../../../../src/cluster/view.ts';
import { app, bootNode, broken, container, journal, type NodeState, view } from './loop-fixture.ts';

describe('a booting node', () => {
  it.each<[string, ClusterView, NodeState, string[]]>([
    ['ignores an app of another master that has no containers here', view(app('foo', 'n2')), {}, []],
    [
      'stops an app of another master',
      view(app('foo', 'n2')),
      { containers: [container('web', 'foo'), container('db', 'foo', { state: 'restarting' })] },
      ['stop web', 'stop db'],
    ],
    [
      'stops an app whose replica it is',
      view(app('foo', 'n2', { slave: 'n1' })),
      { containers: [container('web', 'foo')] },
      ['stop web'],
    ],
    [
      'stops an app that was destroyed while the node was offline',
      view(app('bar', 'n2')),
      { containers: [container('web', 'foo')], remembered: view(app('foo', 'n1'), app('bar', 'n2')) },
      ['stop web'],
    ],
    [
      'does not stop an unknown app, which may be in its first deploy',
      view(app('bar', 'n2')),
      { containers: [container('web', 'foo')], remembered: view(app('bar', 'n2')) },
      [],
    ],
    [
      'stops nothing if all records are missing',
      view(),
      { containers: [container('web', 'foo')], remembered: view(app('foo', 'n1')) },
      [],
    ],
    [
      'does not stop containers that are not running',
      view(app('foo', 'n2')),
      {
        containers: [
          container('web', 'foo', { state: 'exited' }),
          container('db', 'foo', { state: 'created' }),
        ],
      },
      [],
    ],
    [
      'keeps the balanced services of the current release and stops the other containers',
      view(app('foo', 'n2', { balanced: { nodes: ['n2', 'n1'], services: ['web'], hosts: [] } })),
      {
        containers: [
          container('web', 'foo'),
          container('web-2', 'foo', { workingDir: '/deploy/foo-old' }),
          container('db', 'foo', { service: 'db' }),
        ],
      },
      ['stop web-2', 'stop db'],
    ],
    [
      'ignores containers from outside the deploy directory',
      view(),
      {
        containers: [
          container('web', 'foo', { workingDir: '/home/ann/foo' }),
          container('db', 'foo', { workingDir: '/deployed/foo' }),
          container('plain', '', { workingDir: '' }),
        ],
      },
      [],
    ],
    [
      'neither starts nor stops an app whose record cannot be read',
      view(broken('foo')),
      { containers: [container('web', 'foo')] },
      [],
    ],
    [
      'neither starts nor stops an app that an operation has locked',
      view(app('foo', 'n1'), app('bar', 'n2')),
      { containers: [container('web', 'bar')], locked: ['lock/app/foo', 'lock/app/bar'] },
      [],
    ],
    [
      'skips only the apps that have a pending undo on this node',
      view(...['a', 'b', 'c', 'd'].map((name) => app(name, 'n1'))),
      {
        journals: {
          'covey/journal/a': journal('n1', false),
          'covey/journal/b': journal('n2', false),
          'covey/journal/c': journal('n1', true),
          'covey/journal/d': '{',
        },
      },
      ['up /deploy/b-id b', 'up /deploy/c-id c', 'up /deploy/d-id d'],
    ],
    [
      'stops and starts apps while Consul is unavailable',
      view(app('foo', 'n1'), app('bar', 'n2')),
      { containers: [container('web', 'bar')], consulIsAway: true },
      ['stop web', 'up /deploy/foo-id foo'],
    ],
    [
      'stops the apps of other masters before it starts its own',
      view(app('a', 'n1'), app('z_m.1', 'n2')),
      { containers: [container('z-web', 'zm1')] },
      ['stop z-web', 'up /deploy/a-id a'],
    ],
  ])('%s', async (_, stored, node, expected) => {
    const { done, errors } = await bootNode(stored, node);
    expect({ done, errors }).toEqual({ done: expected, errors: [] });
  });

  it('logs each app that fails and continues with the others', async () => {
    const { done, errors } = await bootNode(view(app('a', 'n1'), app('b', 'n1'), app('c', 'n2')), {
      containers: [container('c-web', 'c')],
      failing: ['stop c-web', 'up /deploy/a-id a'],
    });
    expect(done).toEqual(['up /deploy/b-id b']);
    expect(errors).toEqual([
      expect.objectContaining({ app: 'c', msg: expect.stringContaining('stop c-web does not work') }),
      expect.objectContaining({ app: 'a', msg: expect.stringContaining('up /deploy/a-id a does not work') }),
    ]);
  });
});
