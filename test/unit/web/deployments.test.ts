import { expect, test } from 'vitest';
import { deploymentTitleOf, listDeployments } from '../../../web/deployments/entries.ts';
import { splitPatch } from '../../../web/deployments/patch.ts';
import { survivesNodeFailure } from '../../../web/overview/protection.ts';

test('lists releases with failed and running deploys, and a retried request only once', () => {
  const operation = (id: string, begun: number, outcome: string, kind = 'deploy') => ({
    id,
    begun,
    outcome,
    operation: kind,
  });
  const releases = [
    { deployId: 'a', deployedAt: 1, endedAt: 4 },
    { deployId: 'c', deployedAt: 4, endedAt: 0 },
  ];
  const history = [
    operation('b', 2, 'failed'),
    operation('c', 3, 'failed'),
    operation('c', 4, 'done'),
    operation('s', 5, 'failed', 'snapshot'),
  ];
  const lock = { requestId: 'd', since: 6, operation: 'rollback' };
  const listed = listDeployments({ releases, lock } as never, history as never, []);
  expect(listed.map(({ id, state }) => `${id} ${state}`)).toEqual([
    'd running',
    'c live',
    'b failed',
    'a replaced',
  ]);
});

const sameCode = (...kinds: string[]) => ({
  subject: 'Old',
  previousCommit: 'c',
  settings: kinds.map((kind) => ({ kind })),
});

test.each([
  ['Fix tax', { change: { subject: 'Fix tax', previousCommit: 'b' } }],
  ['Deployment', {}],
  ['Rollback', { kind: 'rollback', change: sameCode() }],
  ['Move to n2', { change: sameCode('master'), operation: { fromMaster: 'n1', toMaster: 'n2' } }],
  ['Failover to n2', { operation: { fromMaster: 'n1', toMaster: 'n2', takeover: true } }],
  ['Variables changed', { change: sameCode('variable') }],
  ['Redeployment', { change: sameCode() }],
])('titles a deployment "%s"', (title, fields) => {
  expect(deploymentTitleOf({ kind: 'deploy', commit: 'c', ...fields } as never)).toBe(title);
});

test('splits a patch with odd names, binary files and lines that look like headers', () => {
  const hunk = ['@@ -1 +1,2 @@', '--- comment', '+diff --git a/x b/x', '+'];
  const patch = [
    'diff --git a/my b/q.sql b/my b/q.sql',
    'index 1..2',
    '--- a/my b/q.sql',
    '+++ b/my b/q.sql',
    ...hunk,
    'diff --git a/logo.png b/logo.png',
    'index 1..2',
    'Binary files differ',
    '',
  ];
  expect(splitPatch(patch.join('\n'))).toEqual([
    { name: 'my b/q.sql', lines: hunk, added: 2, removed: 1 },
    { name: 'logo.png', lines: ['Binary files differ'], added: 0, removed: 0 },
  ]);
  expect(splitPatch('')).toEqual([]);
});

test.each([
  [{}, true],
  [{ failover: 'manual' }, false],
  [{ capacity: 'no-memory' }, false],
  [{ unreplicated: ['/srv/media'] }, false],
])('an app with the risk %j survives a node failure: %s', (fields, expected) => {
  expect(
    survivesNodeFailure({ failover: 'automatic', capacity: 'ok', unreplicated: [], ...fields } as never),
  ).toBe(expected);
});
