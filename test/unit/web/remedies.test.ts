import { expect, test } from 'vitest';
import type { StatusReason } from '../../../src/cluster/status-reasons.ts';
import type { Problem__Output as Problem } from '../../../src/generated/covey/v1/Problem.ts';
import { remedyOf } from '../../../web/problems/remedies.ts';

const app = (name: string, master: string, slave: string) => ({ name, master, slave });
const cluster = {
  apps: [app('shop', 'n1', 'n2'), app('blog', 'n3', 'n1'), app('wiki', 'n3', 'n2'), app('mail', 'n3', 'n4')],
  nodes: [
    { name: 'n1', state: 'alive' },
    { name: 'n2', state: 'alive' },
    { name: 'n3', state: 'failed' },
    { name: 'n4', state: 'failed' },
  ],
} as unknown as Parameters<typeof remedyOf>[1];

test.each<[StatusReason | 'from-a-newer-peer', Partial<Problem>, string | undefined]>([
  ['node-down', { node: 'n3' }, undefined],
  ['master-down', { app: 'wiki', node: 'n3', message: 'blog is down.' }, 'move wiki'],
  ['master-down', { app: 'mail', node: 'n3' }, undefined],
  ['master-down', { app: 'shop', node: 'n1' }, undefined],
  ['master-not-member', { app: 'blog', node: 'n3' }, 'move blog'],
  ['slave-not-member', { app: 'blog', node: 'n1' }, undefined],
  ['check-failed', { node: 'n1', subject: 'store space' }, 'drain n1'],
  ['check-failed', { node: 'n1', subject: 'host disk' }, 'drain n1'],
  ['check-failed', { node: 'n1', subject: 'certificate dates' }, undefined],
  ['container-failing', { app: 'shop' }, 'redeploy shop'],
  ['node-cordoned', { node: 'n1' }, 'uncordon n1'],
  ['container-failing', { app: 'shops' }, undefined],
  ['backup-late', { app: 'shop' }, 'back-up shop'],
  ['backup-late', { subject: 'consul' }, undefined],
  ['branch-unreadable', { app: 'shop' }, 'again shop'],
  ['replica-late', { app: 'shop' }, undefined],
  ['from-a-newer-peer', { app: 'shop' }, undefined],
])('the remedy for %s with %j is %s', (reason, fields, expected) => {
  const act = remedyOf({ app: '', node: '', subject: '', ...fields, reason }, cluster);
  expect(act && `${act.kind} ${'app' in act ? act.app.name : 'node' in act ? act.node : ''}`).toBe(expected);
});
