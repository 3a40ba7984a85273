import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { loadCachedPeers } from '../../../src/cli/cached-peers.ts';
import { createCleanup, startServer } from '../peer/support.ts';
import { unresponsivePort } from '../peer/unresponsive-port.ts';
import { certificates, covey, useCertificates } from './run-cli.ts';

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

/** Writes the members as a peer caches them. */
const writeCache = (members: object[]) =>
  writeFile(join(state, 'routes.json'), JSON.stringify({ apps: [], maintenance: [], members }));

test('if the local peer is down, the CLI uses the next cached peer and verifies its name', async () => {
  // All nodes use the same port, so each one gets its own loopback address.
  const tls = await certificates.of('node2');
  const config = { listen: { host: '127.0.0.3', port: 7700 }, insecure: false };
  const served = await startServer(tls, { Cluster: { Apps: async () => ({ apps: [] }) } }, { config });
  cleanup.add(() => served.stop(0));
  await writeCache([
    { name: 'node1', address: '127.0.0.2' },
    { name: 'node2', address: '127.0.0.3' },
  ]);
  expect(await covey(['app', 'list'], { COVEY_STATE: state })).toMatchObject({
    exitCode: 0,
    stderr: 'covey: The peer on this node is unreachable. Using node2 instead.',
  });
  const named = await covey(['app', 'list', '--peer', '127.0.0.2:7700'], { COVEY_STATE: state });
  expect(named).toMatchObject({ exitCode: 69, stderr: expect.not.stringContaining('127.0.0.3') });
  // A different node at the cached address is rejected.
  await writeCache([{ name: 'node9', address: '127.0.0.3' }]);
  expect((await covey(['app', 'list'], { COVEY_STATE: state })).stderr).toContain('not "node9"');
});

test('the CLI exits promptly after it falls back from a machine that does not respond', async () => {
  const tls = await certificates.of('node3');
  const served = await startServer(tls, { Cluster: { Apps: async () => ({ apps: [] }) } });
  cleanup.add(() => served.stop(0));
  const off = `127.0.0.1:${await unresponsivePort(cleanup)}`;
  const result = await covey(['app', 'list', '--peer', off, '--peer', `127.0.0.1:${served.port}`]);
  expect(result).toMatchObject({ exitCode: 0, stdout: 'No apps.', timedOut: false });
});

test('there are no cached peers if the cache file is missing or unreadable', async () => {
  expect(await loadCachedPeers(state)).toEqual([]);
  await writeFile(join(state, 'routes.json'), '{"members": [{"name"');
  expect(await loadCachedPeers(state)).toEqual([]);
});
