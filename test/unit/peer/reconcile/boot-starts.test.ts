import { describe, expect, it } from 'vitest';
import type { ClusterView } from '../../../../src/cluster/view.ts';
import { app, bootNode, container, type NodeState, view } from './loop-fixture.ts';

describe('a booting node', () => {
  it.each<[string, ClusterView, NodeState, string[]]>([
    ['starts an app whose master it is', view(app('foo', 'n1')), {}, ['up /deploy/foo-id foo']],
    [
      'starts an app with a legacy record from its dated directory',
      view(app('foo', 'n1', { deploy_id: undefined, deploy_date: '2018-01-02T030405.000006' })),
      {},
      ['up /deploy/foo@2018-01-02T030405.000006 foo'],
    ],
    [
      'keeps the container names of Compose 1',
      view(app('foo', 'n1', { ct: { web: 'foo_web_1' } })),
      {},
      ['up /deploy/foo-id foo with underscores'],
    ],
    [
      'does not start an app that is already running',
      view(app('foo', 'n1')),
      { containers: [container('web', 'foo')] },
      [],
    ],
    [
      'starts an app that is partly down',
      view(app('foo', 'n1')),
      { containers: [container('web', 'foo'), container('db', 'foo', { state: 'exited', exitCode: 137 })] },
      ['start /deploy/foo-id foo'],
    ],
    [
      'does not rerun a task that has succeeded',
      view(app('foo', 'n1')),
      { containers: [container('web', 'foo'), container('task', 'foo', { state: 'exited' })] },
      [],
    ],
    [
      'starts a restartable service that exited with status 0',
      view(app('foo', 'n1')),
      {
        containers: [container('web', 'foo'), container('db', 'foo', { state: 'exited', restartable: true })],
      },
      ['start /deploy/foo-id foo'],
    ],
    [
      'starts an app without any running container',
      view(app('foo', 'n1')),
      { containers: [container('web', 'foo', { state: 'exited' })] },
      ['start /deploy/foo-id foo'],
    ],
    [
      'starts a container that exited with status 0 before the boot',
      view(app('foo', 'n1')),
      {
        containers: [
          container('web', 'foo'),
          container('db', 'foo', { state: 'exited', startedAt: new Date(0) }),
        ],
      },
      ['start /deploy/foo-id foo'],
    ],
    [
      'starts an app whose only missing volume is unused',
      view(app('foo', 'n1', { volumes: ['foo_db', 'foo_unused'] })),
      { present: ['foo_db'], used: ['db'] },
      ['up /deploy/foo-id foo'],
    ],
  ])('%s', async (_, stored, node, expected) => {
    const { done, errors } = await bootNode(stored, node);
    expect({ done, errors }).toEqual({ done: expected, errors: [] });
  });

  it('does not start an app whose volume is only a placeholder', async () => {
    const { done } = await bootNode(view(app('foo', 'n1', { volumes: ['foo_db'] })), {
      present: ['foo_db'],
      provisional: ['foo_db'],
      used: ['db'],
    });
    expect(done).toEqual([]);
  });

  it('does not start an app that has lost a volume, and logs how to recover', async () => {
    const { done, errors } = await bootNode(
      view(app('foo', 'n1', { volumes: ['foo_db', 'foo_files'], slave: 'n2' }), app('bar', 'n1')),
      { present: ['foo_files'], used: ['db', 'files'] },
    );
    expect(done).toEqual(['up /deploy/bar-id bar']);
    expect(errors).toEqual([
      expect.objectContaining({
        app: 'foo',
        msg: expect.stringMatching(/The master n1 has lost volume foo_db\. .*covey snapshot restore foo/),
      }),
    ]);
  });
});

describe('a master that boots without Consul', () => {
  const replicated = { slave: 'n2', volumes: ['foo_db'] };
  const STARTED = ['up /deploy/foo-id foo'];
  it.each<[string, object, NodeState['elsewhere'], string[]]>([
    ['starts an app whose replica responds', replicated, [{ app: 'bar', state: 'running' }], STARTED],
    ['does not start an app whose replica does not respond', replicated, null, []],
    ['does not start an app that its replica has started', replicated, [{ app: 'foo', state: 'exited' }], []],
    ['starts an app without a replica', { volumes: ['foo_db'] }, null, STARTED],
    ['starts an app without data', { slave: 'n2' }, null, STARTED],
  ])('%s', async (_, fields, elsewhere, expected) => {
    const node = { consulIsAway: true, present: ['foo_db'], elsewhere };
    expect((await bootNode(view(app('foo', 'n1', fields)), node)).done).toEqual(expected);
  });
});
