import { expect, it } from 'vitest';
import { assertReplicas } from '../../../../src/engine/operations/placement.ts';
import type { DeployInput } from '../../../../src/engine/planner/deploy-input.ts';
import { findEarlierData } from '../../../../src/handlers/apps/deploy/earlier-data.ts';
import { fakePeers } from '../../../support/peers.ts';
import { full, input } from '../../engine/planner/cases.ts';

const [search = ''] = full(['search']);
const snapshot = `${search}@2025-12-01T00:00:00.010000`;
const replicas = { [search]: { snapshot, at: Date.UTC(2025, 11, 1, 0, 0, 0, 10) } };
const nodes = { master: 'n1', slave: 'n2' };
const after = { ...nodes, volumes: ['db', 'search'] };

async function recordAfter(deploy: DeployInput) {
  const peer = fakePeers({ Snapshots: async () => ({ snapshots: [snapshot] }) });
  const deps = { peer, timeouts: { observe: 1_000 } } as never;
  const options = { signal: new AbortController().signal, dryRun: false };
  return (await findEarlierData(deps, deploy, options)).record;
}

it('the snapshots of a volume that is declared again are no replicas, also after the next deploy', async () => {
  const first = await recordAfter(input({ before: { ...nodes, volumes: ['db'] }, after }));
  const existing = { name: 'foo', record: first, index: 1 };
  const second = await recordAfter({ ...input({ before: after, after }), existing });
  for (const record of [first, second])
    expect(() => assertReplicas({ ...existing, record }, 'n2', [search], replicas)).toThrow('has no copy');
});
