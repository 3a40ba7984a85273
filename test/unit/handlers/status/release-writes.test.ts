import { expect, it } from 'vitest';
import type { NodeStatus } from '../../../../src/generated/covey/v1/NodeStatus.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { identities, statusFrom } from '../../../support/status.ts';

const lease = { incarnation: 'x', counter: 1, apps: ['shop'], guarded: true };

function statusWith(master: NodeStatus, record: object = { settings: { whole_mounts: true } }) {
  const placement = { master: 'n1', slave: 'n2', protection_goal: { replica: true, failover: true } };
  const containers = [{ app: 'shop', service: 'web', name: 'shop-web-1', state: 'running' }];
  const nodes = [{ name: 'n1', containers, ...master }, { name: 'n2' }, { name: 'n3' }];
  return statusFrom(
    fakeMemory({
      nodes: nodes.map((node) => ({ reachable: true, ...node })),
      records: {
        shop: JSON.stringify({ repo_url: 'r', branch: 'b', deploy_id: '1', ...placement, ...record }),
      },
      leases: { n1: { silentFor: 0, hasChanged: true, seenAfter: 0, lease } },
    }),
  );
}

it('an app whose mounts are not converted yet is a notice, and fails over automatically', async () => {
  expect((await statusWith({})).details).toEqual([]);
  const { details, risks } = await statusWith({}, { settings: {} });
  expect(details).toMatchObject([
    { severity: 'notice', fix: expect.stringContaining('covey app update shop') },
  ]);
  expect(risks).toMatchObject([{ failover: 'automatic' }]);
});

it('files that were saved from earlier releases are listed, even for a destroyed app', async () => {
  const { details } = await statusWith({
    saved: [{ app: 'old', directories: ['/deploy/.written/old-1'], count: 1 }],
  });
  expect(identities(details)).toEqual(['written-files old n1']);
  expect(details?.[0]?.fix).toContain('`rm -r /deploy/.written/old-1`');
});

it('files in the release of an unconverted app make its failover manual, but do not block an upgrade', async () => {
  const writes = [{ app: 'shop', deployId: '1', paths: ['./app.db'] }];
  const { details, risks } = await statusWith({ writes }, { settings: {} });
  expect(details).toContainEqual(expect.objectContaining({ kind: 'data', reason: 'unprotected-writes' }));
  expect(details?.map(({ kind }) => kind)).not.toContain('failover');
  expect(risks).toMatchObject([{ failover: 'manual' }]);
  expect((await statusWith({ writes })).risks).toMatchObject([{ failover: 'automatic' }]);
});
