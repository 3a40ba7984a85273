import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { root } from '../../../docs/generate/root.ts';
import type { Feature } from '../../../src/handlers/feature.ts';
import { assembleFeatures } from '../../../src/peer/assemble.ts';
import { createFeatures } from '../../../src/peer/peer.ts';
import { filesProtocol, imageProtocol, releaseProtocol, volumeProtocol } from '../../../src/rpc/streams.ts';
import { ACCESS_RULES } from '../../support/access-rules.ts';
import { APP_KEY_PREFIXES } from '../../support/context.ts';
import { fakeCore } from '../../support/fake-core.ts';

const directory = await mkdtemp(join(tmpdir(), 'covey-features-'));
const core = fakeCore(directory);
const { all: features } = await createFeatures(core);
const assemble = (list: readonly Feature[]) => assembleFeatures(list, core.cluster);
const { handlers, actions, protocols } = assemble(features);
core.setAssembled({ features, calls: handlers.Cluster, actions, port: 7700 });

afterAll(async () => {
  core.abort();
  for (const { streams } of features) await streams?.close();
  for (const { close } of features) await close?.();
  await rm(directory, { recursive: true });
});

test('the peer lists the reconciler and one feature for each directory of src/handlers', async () => {
  const entries = await readdir(`${root}src/handlers`, { withFileTypes: true });
  expect(new Set(features).size).toBe(entries.filter((entry) => entry.isDirectory()).length + 1);
});

test('the peer uses the access rules that the access tests check', () => {
  expect(Object.assign({}, ...features.map(({ rules }) => rules))).toEqual(ACCESS_RULES);
});

test('the assembled Cluster handlers are behind their access rules', async () => {
  const call = { signal: core.signal, caller: { name: 'anna', role: 'viewer' } } as const;
  await expect(handlers.Cluster.Tokens({ user: '' }, call)).rejects.toThrow('may not list tokens');
});

test.each([
  ['a Cluster call has no handler', { handlers: {} }, 'No feature handles the call Cluster.Doctor.'],
  ['a call has no access rule', { rules: {} }, 'No access rule is defined for the call Doctor.'],
  [
    'a Peer call has no handler',
    { handlers: { Cluster: { Doctor: handlers.Cluster.Doctor, PeerLog: handlers.Cluster.PeerLog } } },
    'No feature handles the call Peer.Doctor.',
  ],
])('the peer does not start if %s', (_, change, message) => {
  const broken = features.map((feature) => (feature.rules?.Doctor ? { ...feature, ...change } : feature));
  expect(() => assemble(broken)).toThrow(message);
});

test.each([
  ['access rule', { rules: { Users: ACCESS_RULES.WhoAmI as never } }],
  ['Cluster handler', { handlers: { Cluster: { Users: handlers.Cluster.Users } } }],
])('the peer does not start if two features define the same %s', (kind, extra) => {
  expect(() => assemble([...features, extra])).toThrow(`Two features define the ${kind} Users.`);
});

test('the peer does not start if no feature runs a kind of step', () => {
  expect(() => assemble(features.map((feature) => ({ ...feature, steps: [] })))).toThrow(
    'step has no dependencies',
  );
});

test('the features contribute their keys, and their jobs, checks and protocols in a fixed order', () => {
  expect(features.flatMap(({ jobs }) => jobs?.() ?? []).map(({ name }) => name)).toEqual([
    'volume replication',
    'volume replication',
    'replication without Consul',
    'set replication',
    'scheduled snapshot',
    'snapshot purge',
    'interim purge',
    'history copy',
    'image age check',
    'app backup',
    'backup store upkeep',
    'Consul backup',
    'backup verification',
    'certificate copy',
    'certificate cache',
    'DNS challenge',
    'cron job',
    'link target identity',
    'pushed commit sync',
    'declared follow',
    'branch poll',
    'merge request preview',
    'preview removal',
    'linked copy removal',
    'failover test',
    'replica comparison',
    'replica repair',
    'replica rebuild',
    'failover suspension',
  ]);
  const checks = features.flatMap(({ periodicChecks = [], checks = [] }) => [...periodicChecks, ...checks]);
  expect(checks.map(({ name }) => name)).toEqual([
    'snapshot sets',
    'freezes',
    'snapshot history',
    'store errors',
    'store metadata',
    'disk growth',
    'disk maintenance',
    'disk of tenants',
    'ports for tenants',
    'commands by the clock',
    'app addresses',
    'traffic encryption',
    'client addresses',
    'closed ports',
    'proxy labels',
    'links',
    'watchdog',
    'replica rebuilds',
    'secrets',
    'cluster settings',
    'app resources',
    'os updates',
    'connections',
    'firewall',
    'versions',
  ]);
  const prefixes = features.flatMap(({ appKeyPrefix }) => appKeyPrefix ?? []);
  expect(prefixes.toSorted()).toEqual(APP_KEY_PREFIXES.toSorted());
  expect(Object.keys(protocols)).toEqual([volumeProtocol, filesProtocol, imageProtocol, releaseProtocol]);
});
