import { expect, it } from 'vitest';
import type { NodeStatus } from '../../../../src/generated/covey/v1/NodeStatus.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { identities, statusFrom } from '../../../support/status.ts';

const writes = [{ app: 'shop', deployId: '1', paths: ['./app.db'], replaced: [] }];
const lease = { incarnation: 'x', counter: 1, apps: ['shop'], guarded: true };

function statusWith(master: NodeStatus, record: object = { settings: {} }) {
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

it('unprotected writes are one problem, count as unreplicated, and make the failover manual', async () => {
  expect((await statusWith({})).risks).toMatchObject([{ failover: 'automatic', unreplicated: [] }]);
  const { details, risks } = await statusWith({ writes });
  expect(identities(details)).toEqual(['unprotected-writes shop n1']);
  expect(risks).toMatchObject([{ failover: 'manual', unreplicated: ['./app.db'] }]);
});

it('the writes of an app without settings are a notice, and do not change its failover', async () => {
  const { details, risks } = await statusWith({ writes }, {});
  expect(details).toMatchObject([
    { severity: 'notice', fix: expect.stringContaining('covey app adopt shop --data ./app.db') },
  ]);
  expect(risks).toMatchObject([{ failover: 'automatic', unreplicated: ['./app.db'] }]);
});

it('a file whose link the app has replaced gets the command that stores it again', async () => {
  const { details } = await statusWith({ writes: writes.map((each) => ({ ...each, replaced: each.paths })) });
  expect(details?.[0]?.fix).toMatch(
    /^The app has replaced \.\/app\.db .*`covey snapshot create shop --stop`/,
  );
});

it('files that were saved from earlier releases are listed, even for a destroyed app', async () => {
  const { details } = await statusWith({
    saved: [{ app: 'old', directories: ['/deploy/.written/old-1'], count: 1 }],
  });
  expect(identities(details)).toEqual(['written-files old n1']);
  expect(details?.[0]?.fix).toContain('`rm -r /deploy/.written/old-1`');
});
