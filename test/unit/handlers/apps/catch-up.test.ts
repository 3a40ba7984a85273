import { expect, it } from 'vitest';
import {
  catchUpServices,
  releaseArchitecture,
  syncSlaveRelease,
} from '../../../../src/handlers/apps/catch-up.ts';
import { loneNode, storedReleases } from './lone-node.ts';

function node(...args: Parameters<typeof loneNode>) {
  const { deps, ...recorded } = loneNode(...args);
  const { signal } = new AbortController();
  return {
    ...recorded,
    follow: () => catchUpServices(deps, 'shop', signal),
    architecture: () => releaseArchitecture(deps, 'shop', signal),
    standBy: () => syncSlaveRelease(deps, 'shop', signal),
  };
}

it("updates a node's services to the recorded release while the other nodes serve its requests", async () => {
  const { done, written, follow } = node({});
  await follow();
  const here = { folder: '/deploy/shop-id', project: 'shop' };
  expect(done).toMatchObject([
    { kind: 'fetch', ...here, commit: 'c', from: 'n1' },
    { kind: 'build', ...here, services: ['web'] },
    { kind: 'balance', name: 'shop', in: false },
    { kind: 'start', ...here, services: ['web'], newVolumes: [] },
    { kind: 'health', ...here },
    { kind: 'clear', ...here, everything: false, volumes: [] },
    { kind: 'balance', name: 'shop', in: true, record: '' },
  ]);
  // A journal entry would let crash recovery remove the directory of the running release.
  expect(written.filter((write) => write.includes('covey/journal/'))).toEqual([]);
});

it('prepares the release under the lock on a slave, and writes no journal', async () => {
  const { done, written, follow } = node({ slave: 'n2' });
  await follow();
  expect(done.map(({ kind }) => kind)).toEqual([
    ...['fetch', 'build', 'balance', 'start', 'health', 'clear', 'balance'],
  ]);
  expect(written.filter((write) => write.includes('covey/journal/'))).toEqual([]);
  const failing = node({ slave: 'n2' }, { failsAt: 'build' });
  await expect(failing.follow()).rejects.toThrow('no build');
  expect(failing.done.map(({ kind }) => kind)).toEqual(['fetch', 'build', 'balance']);
});

it('skips the health check while too few quorum members are running', async () => {
  const quorum = { balanced: { nodes: ['n1', 'n2', 'n3'], services: ['web'], hosts: [], quorum: ['web'] } };
  const member = { service: 'web', role: 'replica', lagBytes: 0 };
  const web = { app: 'shop', service: 'web', state: 'running', health: 'healthy', member };
  const nodeReports = ['n1', 'n3'].map((name) => ({ name, reachable: true, containers: [web] }));
  const kindsWith = async (count: number) => {
    const { done, follow } = node(quorum, { nodeReports: nodeReports.slice(0, count) });
    await follow();
    return done.map(({ kind }) => kind);
  };
  expect(await kindsWith(1)).toEqual(['fetch', 'build', 'balance', 'start', 'clear', 'balance']);
  expect(await kindsWith(2)).toContain('health');
});

it.each<[string, object]>([
  ['is the master', { master: 'n2' }],
  ['runs no service of the app', { balanced: null }],
  ['has a record without a commit', { commit: undefined }],
])('catching up does nothing if the node %s', async (_why, overrides) => {
  const { done, follow } = node(overrides);
  await follow();
  expect(done).toEqual([]);
});

it.each([
  ['fetch', ['fetch', 'balance']],
  ['build', ['fetch', 'build', 'balance']],
  ['health', ['fetch', 'build', 'balance', 'start', 'health']],
])('routes requests to the other nodes and stops if the step %s fails', async (failsAt, kinds) => {
  const { done, follow } = node({}, { failsAt });
  await expect(follow()).rejects.toThrow(`no ${failsAt}`);
  expect(done.map(({ kind }) => kind)).toEqual(kinds);
  expect(done.find(({ kind }) => kind === 'balance')).toMatchObject({ in: false });
});

it('continues to serve requests if it yields to another operation before any change', async () => {
  const { done, follow } = node({}, { failsAt: 'build', isWanted: true });
  await expect(follow()).rejects.toMatchObject({ code: 'cancelled' });
  expect(done.map(({ kind }) => kind)).toEqual(['fetch', 'build']);
});

it("fetches the release's images from the master, and retains only those of stored releases", async () => {
  const past = (id: string, ids: object, services?: object) => ({
    record: { repo_url: 'u', branch: 'b', master: 'n1', deploy_id: id },
    images: { node: 'n1', ids, services },
    ended: null,
  });
  const releases = JSON.stringify({
    releases: [
      past('a', { old: 'sha256:1' }, { web: 'sha256:1', worker: 'sha256:3' }),
      past('id', { 'shop-web': 'sha256:2' }, { web: 'sha256:2' }),
    ],
  });
  const { done, follow } = node({}, { releases });
  await follow();
  expect(done[1]).toMatchObject({
    kind: 'build',
    giver: 'n1',
    services: ['web'],
    reuse: { 'shop-web': 'sha256:2' },
    ids: { web: 'sha256:2' },
  });
  expect(done.at(-1)).toEqual({ kind: 'prune', project: 'shop', keep: ['sha256:1', 'sha256:3', 'sha256:2'] });
});

it.each([
  ['stored with the release', { architecture: 's390x' }, 's390x'],
  ['that the master reports if none is stored', {}, 'arm64'],
])('a slave compares images with the architecture %s', async (_name, stored, expected) => {
  const record = { repo_url: 'u', branch: 'b', master: 'n1', deploy_id: 'id' };
  const releases = JSON.stringify({
    releases: [{ record, images: { node: 'n1', ids: {}, ...stored }, ended: null }],
  });
  const slave = node({ slave: 'n2' }, { releases });
  await slave.standBy();
  expect(slave.done[1]).toMatchObject({ kind: 'build', sourceArchitecture: expected });
  expect(await slave.architecture()).toBe(expected);
});

it('removes no images if the list of releases is unreadable', async () => {
  const { done, follow } = node({}, { releases: 'no JSON' });
  await follow();
  expect(done.map(({ kind }) => kind)).not.toContain('prune');
  expect(done.find(({ kind }) => kind === 'clear')).toMatchObject({ past: null });
});

it('retains the git data of the releases that a rollback can return to', async () => {
  const { done, follow } = node({}, { releases: storedReleases({ a: 'c1', b: 'c2', again: 'c1', id: 'c' }) });
  await follow();
  expect(done.find(({ kind }) => kind === 'clear')).toMatchObject({ past: ['shop-again', 'shop-b'] });
});

it('a slave fetches exactly the images that run on the master, and starts nothing', async () => {
  const image = { node: 'n1', ids: { 'shop-web': 'sha256:2' }, services: { web: 'sha256:2' } };
  const record = { repo_url: 'u', branch: 'b', master: 'n1', deploy_id: 'id' };
  const releases = JSON.stringify({ releases: [{ record, images: image, ended: null }] });
  const { done, written, standBy: sync } = node({ slave: 'n2' }, { releases });
  await sync();
  const here = { folder: '/deploy/shop-id', project: 'shop' };
  expect(done).toEqual([
    {
      kind: 'fetch',
      ...here,
      repo: 'https://git.example.com/shop',
      branch: 'master',
      commit: 'c',
      from: 'n1',
    },
    {
      kind: 'build',
      ...here,
      images: {},
      giver: 'n1',
      giverOnly: true,
      sourceArchitecture: 'arm64',
      reuse: image.ids,
      ids: image.services,
    },
    // An image that was pulled by digest is not listed in any stored release.
    { kind: 'prune', project: 'shop', keep: ['sha256:2', 'sha256:9'] },
  ]);
  expect(written).toEqual([]);
});

it.each<[string, object]>([
  ['another node is the replica', { slave: 'n3' }],
  ['it has become the master', { master: 'n2', slave: 'n2' }],
  ['the record names no commit', { slave: 'n2', commit: undefined }],
])('a node fetches no release as a slave if %s', async (_why, overrides) => {
  const { done, standBy: sync } = node(overrides);
  await sync();
  expect(done).toEqual([]);
});
