import { expect, it } from 'vitest';
import { formatLastKnown } from '../../../../src/app/last-known.ts';
import { removeLeftovers } from '../../../../src/handlers/apps/leftovers.ts';
import { loneNode, storedReleases } from './lone-node.ts';

it.each([
  ['the replica retains the release and the git data of earlier ones', 'n2', '/deploy/shop-id', ['shop-a']],
  ['any other node retains nothing', 'n3', '', []],
])("when an app's leftovers are removed, %s", async (_who, slave, directory, past) => {
  const { deps, done } = loneNode({ slave }, { releases: storedReleases({ a: 'c1', id: 'c' }) });
  await removeLeftovers(deps, 'shop', new AbortController().signal);
  expect(done.at(-1)).toMatchObject({
    kind: 'clear',
    everything: true,
    leftTo: 'n1',
    copies: true,
    folder: directory,
    past,
  });
});

it.each<[string, object, string[] | undefined]>([
  [
    'removes its images, except those that a rollback would fetch from there',
    { balanced: undefined },
    ['old'],
  ],
  ['retains its images if it runs services of the app', {}, undefined],
  ['retains its images if it is the replica', { balanced: undefined, slave: 'n2' }, undefined],
])('a former master of an app %s', async (_what, overrides, keep) => {
  const record = { repo_url: 'u', branch: 'b', master: 'n1', deploy_id: 'id' };
  const releases = Object.entries({ n2: 'old', n1: 'new' }).map(([node, id]) => ({
    record,
    images: { node, ids: { web: id } },
    ended: null,
  }));
  const { deps, done } = loneNode(overrides, { releases: JSON.stringify({ releases }) });
  await removeLeftovers(deps, 'shop', new AbortController().signal);
  const prunes = done.filter(({ kind }) => kind === 'prune');
  expect(prunes).toEqual(keep ? [{ kind: 'prune', project: 'shop', keep, everything: true }] : []);
});

it('retains external volumes on a former master', async () => {
  const outside = { external: [{ name: 'shop_archive', use: 'alone' }] };
  const { deps, done } = loneNode({ outside });
  await removeLeftovers(deps, 'shop', new AbortController().signal);
  expect(done.find(({ kind }) => kind === 'clear')).toMatchObject({ spared: ['shop_archive'] });
});

it('retains the per-node volumes of a service that runs on several nodes', async () => {
  const balanced = { nodes: ['n1', 'n2'], services: ['db'], hosts: [], volumes: ['shop_data'] };
  const { deps, done } = loneNode({ balanced });
  await removeLeftovers(deps, 'shop', new AbortController().signal);
  expect(done.find(({ kind }) => kind === 'clear')).toMatchObject({ spared: ['shop_data'] });
});

it('does not remove a volume that another app on the node also owns', async () => {
  const others = { blog: { master: 'n2', volumes: ['data'] } };
  const { deps, done } = loneNode({ volumes: ['shop_db', 'data'] }, { others });
  await removeLeftovers(deps, 'shop', new AbortController().signal);
  expect(done.find(({ kind }) => kind === 'clear')).toMatchObject({ volumes: ['shop_db'] });
});

it.each([
  ['is retained while that app runs on the node', 'n2', ['shop_db'], ['data']],
  ['is cleared with its owner if that app has left the node too', 'n1', ['shop_db', 'data'], undefined],
])('a volume that another app only writes to %s', async (_what, master, volumes, retained) => {
  const external = [{ name: 'data', use: 'shared' }];
  const others = { blog: { master, volumes: [], outside: { external } } };
  const { deps, done } = loneNode({ volumes: ['shop_db', 'data'] }, { others });
  await removeLeftovers(deps, 'shop', new AbortController().signal);
  const clear = done.find(({ kind }) => kind === 'clear');
  expect(clear).toMatchObject({ volumes, leftTo: 'n1' });
  expect(clear?.kind === 'clear' && clear.spared).toEqual(retained);
});

it.each([
  ['removes directories that no release needs', {}, ['clear']],
  [
    'retains its directories while Consul has an older record of the app',
    { known: formatLastKnown({ record: '{}', instead: 7 }) },
    [],
  ],
])('the master %s', async (_what, options, kinds) => {
  const { deps, done } = loneNode(
    { master: 'n2' },
    { releases: storedReleases({ a: 'c1', id: 'c' }), ...options },
  );
  await removeLeftovers(deps, 'shop', new AbortController().signal);
  expect(done.map(({ kind }) => kind)).toEqual(kinds);
  for (const clear of done)
    expect(clear).toMatchObject({
      folder: '/deploy/shop-id',
      everything: false,
      volumes: [],
      past: ['shop-a'],
    });
});
