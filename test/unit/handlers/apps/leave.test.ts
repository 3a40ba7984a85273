import { expect, it } from 'vitest';
import { formatKnown } from '../../../../src/app/known.ts';
import { leave } from '../../../../src/handlers/apps/leave.ts';
import { loneNode, releasesOf } from './lone-node.ts';

it.each([
  ['its slave keeps the release, and what git has of those before', 'n2', '/deploy/shop-id', ['shop-a']],
  ['any other node keeps nothing', 'n3', '', []],
])('when an app is left to its master %s', async (_who, slave, folder, past) => {
  const { deps, done } = loneNode({ slave }, { releases: releasesOf({ a: 'c1', id: 'c' }) });
  await leave(deps, 'shop', new AbortController().signal);
  expect(done.at(-1)).toMatchObject({
    kind: 'clear',
    everything: true,
    leftTo: 'n1',
    copies: true,
    folder,
    past,
  });
});

it.each<[string, object, string[] | undefined]>([
  ['lets go of the images, but for those that a rollback takes from it', { balanced: undefined }, ['old']],
  ['keeps them where it has services of the app', {}, undefined],
  ['keeps them where it is the slave', { balanced: undefined, slave: 'n2' }, undefined],
])('a node that an app has left %s', async (_what, more, keep) => {
  const record = { repo_url: 'u', branch: 'b', master: 'n1', deploy_id: 'id' };
  const releases = Object.entries({ n2: 'old', n1: 'new' }).map(([node, id]) => ({
    record,
    images: { node, ids: { web: id } },
    ended: null,
  }));
  const { deps, done } = loneNode(more, { releases: JSON.stringify({ releases }) });
  await leave(deps, 'shop', new AbortController().signal);
  const prunes = done.filter(({ kind }) => kind === 'prune');
  expect(prunes).toEqual(keep ? [{ kind: 'prune', project: 'shop', keep, everything: true }] : []);
});

it('what is external stays on a node that an app has left', async () => {
  const outside = { external: [{ name: 'shop_archive', use: 'alone' }] };
  const { deps, done } = loneNode({ outside });
  await leave(deps, 'shop', new AbortController().signal);
  expect(done.find(({ kind }) => kind === 'clear')).toMatchObject({ spared: ['shop_archive'] });
});

it('a node keeps what its own of several services have written', async () => {
  const balanced = { nodes: ['n1', 'n2'], services: ['db'], hosts: [], volumes: ['shop_data'] };
  const { deps, done } = loneNode({ balanced });
  await leave(deps, 'shop', new AbortController().signal);
  expect(done.find(({ kind }) => kind === 'clear')).toMatchObject({ spared: ['shop_data'] });
});

it('what an app leaves takes no volume from another one that has it too', async () => {
  const others = { blog: { master: 'n2', volumes: ['data'] } };
  const { deps, done } = loneNode({ volumes: ['shop_db', 'data'] }, { others });
  await leave(deps, 'shop', new AbortController().signal);
  expect(done.find(({ kind }) => kind === 'clear')).toMatchObject({ volumes: ['shop_db'] });
});

it.each([
  ['stays while that one runs here', 'n2', ['shop_db'], ['data']],
  [
    'goes with the app where that one has gone too, and its newer data is put aside',
    'n1',
    ['shop_db', 'data'],
    undefined,
  ],
])('a volume that another one only writes to %s', async (_what, master, volumes, spared) => {
  const external = [{ name: 'data', use: 'shared' }];
  const others = { blog: { master, volumes: [], outside: { external } } };
  const { deps, done } = loneNode({ volumes: ['shop_db', 'data'] }, { others });
  await leave(deps, 'shop', new AbortController().signal);
  const clear = done.find(({ kind }) => kind === 'clear');
  expect(clear).toMatchObject({ volumes, leftTo: 'n1' });
  expect(clear?.kind === 'clear' && clear.spared).toEqual(spared);
});

it.each([
  ['lets go of folders that no release needs', {}, ['clear']],
  [
    'keeps them while Consul has an older record of the app',
    { known: formatKnown({ record: '{}', instead: 7 }) },
    [],
  ],
])('the master %s', async (_what, has, kinds) => {
  const { deps, done } = loneNode({ master: 'n2' }, { releases: releasesOf({ a: 'c1', id: 'c' }), ...has });
  await leave(deps, 'shop', new AbortController().signal);
  expect(done.map(({ kind }) => kind)).toEqual(kinds);
  for (const clear of done)
    expect(clear).toMatchObject({
      folder: '/deploy/shop-id',
      everything: false,
      volumes: [],
      past: ['shop-a'],
    });
});
