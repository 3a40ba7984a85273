import { expect, test } from 'vitest';
import type { Progress__Output as Progress } from '../../../src/generated/covey/v1/Progress.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createWarning } from '../../../src/lib/warnings.ts';
import type { ClusterCalls } from '../../../src/workflows/calls.ts';
import { planDrainOperation, runDrainOperation } from '../../../src/workflows/drain.ts';
import { planWarningFields } from '../../../src/workflows/warnings.ts';
import { nodeLoad } from '../../support/node-load.ts';

const { signal } = new AbortController();

/**
 * A fake cluster in which the deploys of the apps in `fails` fail. During the drain, another user
 * moves `wiki`.
 */
function cluster(fails: readonly string[] = [], hint = '') {
  const app = (name: string, master: string, slave: string, error = '') => ({
    name,
    repo: `https://h/${name}`,
    branch: 'main',
    master,
    slave,
    error,
    balanced: [],
    quorum: [],
  });
  const apps = [
    ...[app('blog', 'n1', 'n2'), app('shop', 'n1', ''), app('wiki', 'n1', 'n2')],
    ...[app('mail', 'n2', 'n1'), app('odd', '', '', 'it cannot be read')],
  ];
  const nodes = ['n1', 'n2', 'n3'].map((name, index) => ({
    name,
    state: 'alive',
    version: '1',
    masters: 3 - index,
    slaves: 0,
    load: nodeLoad(),
  }));
  const requests: Record<string, unknown>[] = [];
  const calls: ClusterCalls = {
    call: async <Reply>(method: string) =>
      (method === 'Apps'
        ? { apps }
        : method === 'Nodes'
          ? { nodes }
          : { pending: [], done: [], warnings: [], waitMs: 0 }) as Reply,
    deploy: async function* (request) {
      const { repo } = request as { repo: string };
      requests.push(request as Record<string, unknown>);
      const name = repo.slice('https://h/'.length);
      yield { step: { title: 'build', node: 'n2' }, warning: '' } as Progress;
      if (fails.includes(name)) throw new CoveyError('unavailable', 'no way to git', { hint });
      if (name === 'blog') Object.assign(apps[2] ?? {}, { master: 'n3' });
    },
  };
  return { calls, requests };
}

test('the plan of a drain lists the moves and warns about apps that stay', async () => {
  const { calls, requests } = cluster();
  const { plan } = await planDrainOperation(calls, { node: 'n1' }, signal);
  expect(plan.steps.map(({ title, node }) => `${title} -> ${node}`)).toEqual([
    'cordon the node and withdraw its traffic -> n1',
    'move blog from n1, replica on n1 -> n2',
    'move shop from n1 -> n3',
    'move wiki from n1, replica on n1 -> n2',
  ]);
  expect(plan.warnings).toEqual([
    'n1 keeps the replicas of these apps: mail.',
    'odd is not moved: it cannot be read.',
  ]);
  const all = await planDrainOperation(calls, { node: 'n1', replicas: true }, signal);
  expect(all.plan.steps.map(({ title }) => title)).toContain('move the replica of mail to n3');
  await expect(planDrainOperation(calls, { node: 'n9' }, signal)).rejects.toMatchObject({
    code: 'not-found',
  });
  expect(requests).toEqual([]);
});

test('a drain moves apps in order, skips an app that was moved meanwhile, and continues after a failure', async () => {
  const { calls, requests } = cluster(['shop']);
  const updates: Progress[] = [];
  const draining = (async () => {
    for await (const progress of runDrainOperation(calls, { node: 'n1' }, signal)) updates.push(progress);
  })();
  await expect(draining).rejects.toMatchObject({
    message: '1 of 3 apps are still on n1.',
    hint: expect.stringContaining('shop'),
  });
  expect(requests).toMatchObject([
    { repo: 'https://h/blog', master: 'n2', slave: 'n1', sameCommit: true },
    { repo: 'https://h/shop', master: 'n3', slave: '' },
  ]);
  const last = new Map(updates.flatMap(({ step }) => (step ? [[step.id, step.state]] : [])));
  expect([...last]).toEqual([
    ['cordon@n1', 'DONE'],
    ['blog', 'DONE'],
    ['shop', 'FAILED'],
    ['wiki', 'DONE'],
  ]);
  expect(updates.flatMap(({ warning }) => warning || [])).toEqual(['shop is not moved: no way to git.']);
});

test('the warning about a failed move includes its hint', async () => {
  const { calls } = cluster(['shop'], 'Move them together.');
  const warnings: string[] = [];
  const draining = (async () => {
    for await (const { warning } of runDrainOperation(calls, { node: 'n1' }, signal))
      if (warning) warnings.push(warning);
  })();
  await expect(draining).rejects.toMatchObject({ code: 'failed' });
  expect(warnings).toEqual(['shop is not moved: no way to git. Move them together.']);
});

/** Returns a cluster in which one call fails. */
function clusterWithFailing(failing: string, error: Error) {
  const { calls, requests } = cluster();
  const called: string[] = [];
  const call: ClusterCalls['call'] = (method, ...rest) => {
    called.push(method);
    return method === failing ? Promise.reject(error) : calls.call(method, ...rest);
  };
  const drain = () => Array.fromAsync(runDrainOperation({ ...calls, call }, { node: 'n1' }, signal));
  return { drain, called, requests };
}

test('a drain cordons the node first, and moves nothing if its traffic cannot be withdrawn', async () => {
  const { drain, called, requests } = clusterWithFailing('WithdrawTraffic', new CoveyError('refused', 'No.'));
  await expect(drain()).rejects.toMatchObject({ code: 'refused' });
  expect([called.slice(2), requests]).toEqual([['Cordon', 'WithdrawTraffic'], []]);
});

test.each([
  ['avoids a replica that would refuse the failover', ['n3'], 'n4'],
  ['keeps the replica if every node would refuse the failover', ['n3', 'n4'], 'n3'],
  ['is planned although a replica cannot be checked', undefined, 'n3'],
])('a drain %s', async (_, blocked, slave) => {
  const base = { branch: 'main', error: '', balanced: [], quorum: [] };
  const apps = [{ ...base, name: 'mail', repo: 'https://h/mail', master: 'n2', slave: 'n1' }];
  const nodes = ['n1', 'n2', 'n3', 'n4'].map((name) => ({ name, state: 'alive', load: nodeLoad() }));
  async function call<Reply>(method: string, request: object): Promise<Reply> {
    if (method !== 'Plan') return { apps, nodes } as Reply;
    if (!blocked) throw new CoveyError('locked', 'mail is locked.');
    const { slave: node } = Object(request).deploy;
    const warnings = blocked.includes(node)
      ? [createWarning('failover-blocked', { node, message: 'No.' })]
      : [];
    return { plan: planWarningFields(warnings) } as Reply;
  }
  const { moves } = await planDrainOperation({ call }, { node: 'n1', replicas: true }, signal);
  expect(moves.map(({ to }) => to)).toEqual([{ master: 'n2', slave }]);
});
