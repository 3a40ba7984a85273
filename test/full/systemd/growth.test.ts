// Runs the README's commands for one and two servers over SSH, on empty servers with systemd.
// ../node-loss/growth.test.ts has the complete story. Each test continues the previous one.
import { expect, it, vi } from 'vitest';
import { requestSite } from '../../../lab/http-client.ts';
import { readmeCommands } from '../../support/readme-commands.ts';
import {
  addressOf,
  covey,
  expectHealthy,
  HOST,
  LONG_TEST_MS,
  machines,
  must,
  placement,
  siteCa,
  useServers,
  WAIT,
  writeProject,
} from './servers.ts';

vi.setConfig({ testTimeout: LONG_TEST_MS });
useServers(['trixie', 'trixie', 'trixie']);

/** The servers share one disk. */
const SMALL_STORE = ['--store-size', '3G'];

/** Returns the README's command that starts with these words, for the lab's servers. */
function fromReadme(start: string): string[] {
  const args = readmeCommands().find((each) => each.join(' ').startsWith(start));
  if (args === undefined) throw new Error(`The README has no command "covey ${start}".`);
  return args.map((word) => word.replace(/node(\d)/, 'server$1').replace('shop.example.com', HOST));
}

const visit = async (server: string, options = {}) =>
  requestSite({ via: addressOf(server), host: HOST, path: '/notes', ca: await siteCa(), ...options });

const expectNote = (server: string) =>
  expect
    .poll(() => visit(server), WAIT)
    .toMatchObject({ status: 200, body: expect.stringContaining('Hello') });

it('one server runs an app, and is healthy', async () => {
  await must([...fromReadme('cluster init'), '--certificates', 'internal', ...SMALL_STORE]);
  await writeProject();
  await must([...fromReadme('up --domain'), '--yes']);
  await expect.poll(() => visit('server1'), WAIT).toMatchObject({ status: 200 });
  await visit('server1', { form: { text: 'Hello' } });
  await expectNote('server1');
  console.error(await must(fromReadme('status')));
});

it('a second server gets the replica', async () => {
  await must([...fromReadme('node add admin@node2'), ...SMALL_STORE]);
  await expect.poll(placement, WAIT).toEqual({ master: 'server1', slave: 'server2' });
  await expectHealthy();
});

it('the CLI recovers the cluster and the app after the loss of the server that it was set up with', async () => {
  await machines.cutPower('server1');
  const recover = fromReadme('cluster recover');
  await expect
    .poll(async () => (await covey([...recover, '--plan'])).all, WAIT)
    .toContain('Lost nodes: server1');
  console.error(await must([...recover, '--confirm-lost', 'server1', '--failover']));
  await expectNote('server2');
});
