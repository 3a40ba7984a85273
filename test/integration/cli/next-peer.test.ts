import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { knownPeers } from '../../../src/cli/options.ts';
import { silentPort } from '../peer/silent-port.ts';
import { createCleanup, startServer } from '../peer/support.ts';
import { certificates, covey, useCertificates } from './runs.ts';

useCertificates();

const cleanup = createCleanup();
let state: string;
beforeEach(async () => {
  state = await mkdtemp(join(tmpdir(), 'covey-next-'));
});
afterEach(async () => {
  await cleanup.run();
  await rm(state, { recursive: true });
});

/** As the peer keeps them. */
const remember = (members: object[]) =>
  writeFile(join(state, 'routes.json'), JSON.stringify({ apps: [], maintenance: [], members }));

test("where the node's own peer is down the next one that it knows is asked, by its name", async () => {
  // The port is the same on all nodes: these are addresses of loopback.
  const tls = await certificates.of('node2');
  const config = { listen: { host: '127.0.0.3', port: 7700 }, insecure: false };
  const served = await startServer(tls, { Cluster: { Apps: async () => ({ apps: [] }) } }, { config });
  cleanup.add(() => served.stop(0));
  await remember([
    { name: 'node1', address: '127.0.0.2' },
    { name: 'node2', address: '127.0.0.3' },
  ]);
  expect(await covey(['apps'], { COVEY_STATE: state })).toMatchObject({
    exitCode: 0,
    stderr: 'covey: The peer on this node is unreachable. Using node2 instead.',
  });
  const named = await covey(['apps', '--peer', '127.0.0.2:7700'], { COVEY_STATE: state });
  expect(named).toMatchObject({ exitCode: 69, stderr: expect.not.stringContaining('127.0.0.3') });
  // Another one at that address is not taken for it.
  await remember([{ name: 'node9', address: '127.0.0.3' }]);
  expect((await covey(['apps'], { COVEY_STATE: state })).stderr).toContain('not "node9"');
});

test('a machine that is off does not keep the command, which has its answer from another one', async () => {
  const tls = await certificates.of('node3');
  const served = await startServer(tls, { Cluster: { Apps: async () => ({ apps: [] }) } });
  cleanup.add(() => served.stop(0));
  const off = `127.0.0.1:${await silentPort(cleanup)}`;
  const asked = await covey(['apps', '--peer', off, '--peer', `127.0.0.1:${served.port}`]);
  expect(asked).toMatchObject({ exitCode: 0, stdout: 'No apps.', timedOut: false });
});

test('nobody is known where there is no such file, or it cannot be read', async () => {
  expect(await knownPeers(state)).toEqual([]);
  await writeFile(join(state, 'routes.json'), '{"members": [{"name"');
  expect(await knownPeers(state)).toEqual([]);
});
