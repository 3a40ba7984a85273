import { describe, expect, it } from 'vitest';
import { type AppRecord, parseRecord } from '../../../../src/app/record.ts';
import type { View, ViewedApp } from '../../../../src/cluster/view.ts';
import { createMountGuard } from '../../../../src/engine/guards/mounts.ts';

const app = (name: string, master: string, more: Partial<AppRecord> = {}, index = 1): ViewedApp => ({
  name,
  index,
  record: parseRecord(name, JSON.stringify({ repo_url: `https://h/${name}`, branch: 'm', master, ...more })),
});
const broken = (name: string): ViewedApp => ({ name, index: 1, error: 'no JSON' });
const view = (...apps: ViewedApp[]): View => ({ apps, maintenance: new Set(), members: [] });

describe('refusal', () => {
  const volumes = ['foo_data', 'foo_db'];

  it.each<[string, View | undefined, string, string | undefined]>([
    ['its own app’s', view(app('foo', 'n1', { volumes })), 'foo_data', undefined],
    [
      'another node’s',
      view(app('foo', 'n2', { volumes })),
      'foo_db',
      'Volume foo_db belongs to foo, whose master is n2.',
    ],
    [
      'that it is the slave of',
      view(app('foo', 'n2', { slave: 'n1', volumes })),
      'foo_db',
      'Volume foo_db belongs to foo, whose master is n2.',
    ],
    ['that nobody names: it is new', view(app('foo', 'n2', { volumes })), 'foo_other', undefined],
    ['where a record cannot be read', view(broken('foo')), 'foo_data', undefined],
    [
      'before it has read any record',
      undefined,
      'foo_data',
      'Volume foo_data may belong to another node: this node is still waiting for the app records from Consul.',
    ],
    [
      'that a later app has',
      view(app('bar', 'n1', { volumes: ['bar_data'] }), broken('baz'), app('foo', 'n2', { volumes })),
      'foo_data',
      'Volume foo_data belongs to foo, whose master is n2.',
    ],
  ])('judges a volume %s', (_, known, volume, expected) => {
    expect(
      createMountGuard(
        'n1',
        () => known,
        () => false,
      ).refusal(volume),
    ).toBe(expected);
  });
});

it('nothing of an app is mounted whose lease is not held, though this node is its master', () => {
  const known = view(
    app('foo', 'n1', { volumes: ['foo_data'] }),
    app('bar', 'n1', { volumes: ['bar_data'] }),
  );
  const guard = createMountGuard(
    'n1',
    () => known,
    (name) => name === 'foo',
  );
  expect(guard.refusal('foo_data')).toBe(
    'Volume foo_data belongs to foo, which may have failed over to another node: this node does not hold its lease.',
  );
  expect(guard.refusal('bar_data')).toBeUndefined();
  expect(guard.refusal('new_data')).toBeUndefined();
});

it('where two apps have a volume by one name, the one that runs here counts', () => {
  const volumes = ['street-data'];
  const known = view(
    app('bar', 'n1', { volumes }),
    app('foo', 'n2', { volumes }),
    app('qux', 'n2', { volumes }),
  );
  const guard = (node: string, ...lost: string[]) =>
    createMountGuard(
      node,
      () => known,
      (name) => lost.includes(name),
    );
  expect(guard('n2').refusal('street-data')).toBeUndefined();
  expect(guard('n2').ownerHere('street-data')).toEqual({ name: 'foo', volumes });
  expect(guard('n2', 'foo').refusal('street-data')).toBeUndefined();
  expect(guard('n2', 'foo', 'qux').refusal('street-data')).toMatch(/does not hold its lease/);
  expect(guard('n3').refusal('street-data')).toBe('Volume street-data belongs to bar, whose master is n1.');
});

describe('what a move allows', () => {
  const volumes = ['foo_data'];

  it('holds while the record is the one under which it was allowed, and no longer', () => {
    let known = view(app('foo', 'n2', { volumes }, 7));
    const guard = createMountGuard(
      'n1',
      () => known,
      () => false,
    );
    guard.allow(volumes);
    expect(guard.refusal('foo_data')).toBeUndefined();
    known = view(app('foo', 'n2', { volumes }, 8));
    expect(guard.refusal('foo_data')).toMatch(/whose master is n2/);
  });

  it('is taken back by the undo', () => {
    const guard = createMountGuard(
      'n1',
      () => view(app('foo', 'n2', { volumes })),
      () => false,
    );
    guard.allow(volumes);
    guard.revoke(volumes);
    expect(guard.refusal('foo_data')).toMatch(/whose master is n2/);
  });
});
