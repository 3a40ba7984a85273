import { expect, it } from 'vitest';
import type { NodeSetupAction } from '../../../../src/cli/cluster/candidates.ts';
import { findVersionProblems } from '../../../../src/cli/cluster/versions.ts';

const SERVICES = ['covey-consul', 'covey-haproxy', 'covey-caddy', 'covey-peer'];

/** `installed` is the version on the machine n3, or empty if it is not a node. No peer responds to an upgrade. */
function problemsOf(action: NodeSetupAction, installed: string, ofCluster = ''): Promise<string[]> {
  const isNode = installed !== '';
  const facts = { version: installed, caDigest: isNode ? 'ca' : '', containers: isNode ? SERVICES : [] };
  return findVersionProblems([{ name: 'n3', isNode, facts }] as never, {
    action,
    nodes: ofCluster ? [{ name: 'n1', version: ofCluster }] : [],
    peers: [],
    existingCa: { operator: async () => ({}) } as never,
    signal: new AbortController().signal,
  });
}

it('the upgrade of a single node must not skip a version', async () => {
  expect(await problemsOf('upgrade', '0.4.0')).toEqual([
    expect.stringMatching(/n3 runs 0\.4\.0\. Upgrade to/),
  ]);
  for (const version of ['0.5.0', '0.6.0']) expect(await problemsOf('upgrade', version)).toEqual([]);
});

it('a machine cannot join a cluster with a node that is too old, but a running node can be set up again', async () => {
  expect(await problemsOf('add', '', '0.4.0')).toEqual([expect.stringContaining('n1 runs 0.4.0')]);
  expect(await problemsOf('add', '', '0.5.0')).toEqual([]);
  expect(await problemsOf('add', '0.4.0', '0.4.0')).toEqual([]);
});
