// Rebuilds a cluster of one server on an empty server, with only the URL and the password of its backup store.
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { inspect } from '../../../lab/docker.ts';
import { requestSite } from '../../../lab/http-client.ts';
import { restServer } from '../../integration/handlers/backups/restic/stores.ts';
import { tempDir } from '../../integration/peer/installed.ts';
import {
  addressOf,
  covey,
  HOST,
  LONG_TEST_MS,
  machines,
  must,
  query,
  useServers,
  WAIT,
  writeProject,
} from './servers.ts';

vi.setConfig({ testTimeout: LONG_TEST_MS });
useServers(['trixie', 'trixie', 'trixie']);

const NODE_OPTIONS = ['--certificates', 'internal', '--store-size', '3G'];
const [OLD, NEW] = [
  ['--cluster', 'default'],
  ['--cluster', 'new'],
];
const input = 'RESTIC_PASSWORD=correct horse battery staple\n';

async function visit(server: string, cluster: string[], options = {}) {
  const ca = (await covey(['cluster', 'ca', 'root', ...cluster])).stdout;
  return requestSite({ via: addressOf(server), host: HOST, path: '/notes', ca, ...options });
}

it('restores the users, the settings and the apps with one command, and ends the backups of the old cluster', async () => {
  const gateway = await inspect('network', machines.network, '{{(index .IPAM.Config 0).Gateway}}');
  const { url } = await restServer(join(tempDir, 'store'), gateway);
  await must(['cluster', 'init', 'root@server1', ...NODE_OPTIONS]);
  await writeProject();
  await must(['up', '--name', 'gone', '--yes']);
  await must(['backup', 'store', url], { input });
  await must(['backup', 'create', 'gone', '--wait']);
  await must(['app', 'destroy', 'gone', '--yes', '--wait']);
  await must(['up', '--name', 'book', '--domain', HOST, '--yes']);
  await expect.poll(() => visit('server1', OLD), WAIT).toMatchObject({ status: 200 });
  await visit('server1', OLD, { form: { text: 'Hello' } });
  await must(['user', 'add', 'anna', '--role', 'viewer']);
  await must(['backup', 'create', 'book', '--wait']);
  await must(['backup', 'store', '--every', '1d']);
  await must(['backup', 'create', '--consul']);

  const restore = ['cluster', 'restore', url, 'root@server2', ...NEW, ...NODE_OPTIONS, '--yes'];
  const startedAt = performance.now();
  const output = await must(restore, { input, env: { COVEY_PEERS: `${addressOf('server1')}:7700` } });
  console.error(`${output}\nThe restore took ${Math.round((performance.now() - startedAt) / 1_000)} s.`);
  expect(output).toMatch(/The oldest data is that of book, from .+ ago/);
  expect(output).toMatch(/no longer had these apps.*\s+gone/);
  await expect
    .poll(() => visit('server2', NEW), WAIT)
    .toMatchObject({ body: expect.stringContaining('Hello') });
  expect(await must(['user', 'list', ...NEW])).toMatch(/anna +viewer/);
  expect(await query('backup', 'store', ...NEW)).toMatchObject({ every: '1d', readOnly: false });
  await must(['backup', 'create', 'book', '--wait', ...NEW]);
  expect((await covey(['backup', 'create', 'book', '--wait', ...OLD])).all).toContain(
    'Another cluster has adopted',
  );

  expect(await must(restore, { input })).toContain('no backed-up app is missing');
  expect((await query('app', 'list', ...NEW)).apps).toMatchObject([{ name: 'book' }]);
});
