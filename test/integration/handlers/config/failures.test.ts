import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { clusterCredentialDirs } from '../../../../src/config/live-settings.ts';
import { createKv } from '../../../../src/consul/kv.ts';
import { startConsul } from '../../../support/consul.ts';
import {
  cleanup,
  eraseConsul,
  kv,
  LOGIN,
  PASSWORD,
  signal,
  startPeer,
  useSettingsCluster,
} from './cluster.ts';

useSettingsCluster();
const SOON = { timeout: 20_000 };
const SETTINGS = {
  ...LOGIN,
  'login.secret': PASSWORD,
  'edge.trusted': '192.0.2.1',
  'registry.r.test': 'a:b',
};

test('a node that boots alone and without a Consul leader uses its last settings and secrets', async () => {
  const [one, two] = [await startPeer(1), await startPeer(2)];
  await one.set(SETTINGS);
  await Promise.all([one.powerOff(), two.powerOff()]);
  const leaderless = await startConsul({ expect: 3 });
  cleanup.add(leaderless.stop);
  const { live, config } = await startPeer(2, { kv: createKv(leaderless.client) });
  expect([live.login.get().secret, live.edge.get().trusted]).toEqual([PASSWORD, ['192.0.2.1']]);
  expect(await readFile(`${clusterCredentialDirs(config).docker}/config.json`, 'utf8')).toContain(
    btoa('a:b'),
  );
});

test('a node that was down drops the settings that were unset meanwhile', async () => {
  const [one, two] = [await startPeer(1), await startPeer(2)];
  await one.set(SETTINGS);
  await two.powerOff();
  expect((await one.unset(...Object.keys(SETTINGS))).nodes).toMatchObject([
    { state: 'applied' },
    { state: 'unreachable' },
  ]);
  await expect.poll((await startPeer(2)).live.login.get, SOON).toEqual(two.config.login);
});

test('nodes retain their settings if Consul loses its data, and the next change stores them again', async () => {
  const one = await startPeer(1);
  await one.set(SETTINGS);
  await eraseConsul();
  expect((await one.list()).nodes).toMatchObject([{ state: 'failed' }]);
  expect(await one.feature.periodicChecks?.[0]?.run(signal)).toMatchObject({ state: 'error' });
  expect(one.live.login.get().secret).toBe(PASSWORD);
  expect((await one.set({ 'acme.email': 'ops@example.com' })).nodes).toMatchObject([{ state: 'applied' }]);
  await expect.poll((await startPeer(2)).live.login.get, SOON).toMatchObject({ secret: PASSWORD });
});

test('a node without the encryption key applies the other settings, and the secrets once it has the key', async () => {
  const one = await startPeer(1);
  await one.set(SETTINGS);
  await one.powerOff();
  const two = await startPeer(2);
  expect((await two.list()).nodes[1]).toMatchObject({
    state: 'failed',
    message: expect.stringContaining('login.secret'),
  });
  expect(two.live.edge.get().trusted).toEqual(['192.0.2.1']);
  await startPeer(1);
  await expect.poll(two.live.login.get, SOON).toMatchObject({ secret: PASSWORD });
});

test('damaged and unknown settings in Consul are reported, and the previous values stay in effect', async () => {
  const one = await startPeer(1);
  await one.set(SETTINGS);
  const stored = JSON.parse((await kv.get('covey/config'))?.value ?? '');
  await kv.put('covey/config', '{');
  await expect(one.set({ 'acme.email': 'ops@example.com' })).rejects.toMatchObject({ code: 'invalid' });
  const entry = { value: 'x', changed: 1, by: 'anna' };
  await kv.remove(`covey/secrets/covey/-/${stored['login.secret'].secret}`);
  await kv.put('covey/config', JSON.stringify({ ...stored, 'edge.trusted': entry, 'acme.future': entry }));
  const { nodes } = await one.set({ 'acme.email': 'ops@example.com' });
  expect(nodes[0]?.message).toMatch(/login\.secret.*acme\.future.*edge\.trusted/);
  const { acme, edge, login } = one.live;
  expect([acme.get().email, edge.get().trusted, login.get().secret]).toEqual([
    'ops@example.com',
    ['192.0.2.1'],
    PASSWORD,
  ]);
});
