import { describe, expect, it } from 'vitest';
import { type AppRecord, parseRecord } from '../../../../src/app/record.ts';
import type { ClusterView, ViewedApp } from '../../../../src/cluster/view.ts';
import { createMountGuard } from '../../../../src/engine/guards/mounts.ts';

const app = (name: string, master: string, more: Partial<AppRecord> = {}, index = 1): ViewedApp => ({
  name,
  index,
  record: parseRecord(name, JSON.stringify({ repo_url: `https://h/${name}`, branch: 'm', master, ...more })),
});
const broken = (name: string): ViewedApp => ({ name, index: 1, error: 'no JSON' });
const view = (...apps: ViewedApp[]): ClusterView => ({ apps, maintenance: new Set(), members: [] });

describe('the mount guard', () => {
  const volumes = ['foo_data', 'foo_db'];

  it.each<[string, ClusterView | undefined, string, string | undefined]>([
    [
      'allows a volume of an app whose master is this node',
      view(app('foo', 'n1', { volumes })),
      'foo_data',
      undefined,
    ],
    [
      'rejects a volume of an app on another node',
      view(app('foo', 'n2', { volumes })),
      'foo_db',
      'Volume foo_db belongs to foo, whose master is n2.',
    ],
    [
      'rejects a volume of an app whose replica is this node',
      view(app('foo', 'n2', { slave: 'n1', volumes })),
      'foo_db',
      'Volume foo_db belongs to foo, whose master is n2.',
    ],
    ['allows a new volume that is in no record', view(app('foo', 'n2', { volumes })), 'foo_other', undefined],
    ['allows a volume if a record cannot be parsed', view(broken('foo')), 'foo_data', undefined],
    [
      'rejects any volume before the records have been read',
      undefined,
      'foo_data',
      'Volume foo_data may belong to another node: this node is still waiting for the app records from Consul.',
    ],
    [
      "finds a volume's app after other apps and an invalid record",
      view(app('bar', 'n1', { volumes: ['bar_data'] }), broken('baz'), app('foo', 'n2', { volumes })),
      'foo_data',
      'Volume foo_data belongs to foo, whose master is n2.',
    ],
  ])('%s', (_, currentView, volume, expected) => {
    expect(
      createMountGuard(
        'n1',
        () => currentView,
        () => false,
      ).refusal(volume),
    ).toBe(expected);
  });
});

it("rejects an app's volumes on its master if the node does not hold the lease", () => {
  const currentView = view(
    app('foo', 'n1', { volumes: ['foo_data'] }),
    app('bar', 'n1', { volumes: ['bar_data'] }),
  );
  const guard = createMountGuard(
    'n1',
    () => currentView,
    (name) => name === 'foo',
  );
  expect(guard.refusal('foo_data')).toBe(
    'Volume foo_data belongs to foo, which may have failed over to another node: this node does not hold its lease.',
  );
  expect(guard.refusal('bar_data')).toBeUndefined();
  expect(guard.refusal('new_data')).toBeUndefined();
});

it('prefers the app that may run here if two apps share a volume name', () => {
  const volumes = ['street-data'];
  const currentView = view(
    app('bar', 'n1', { volumes }),
    app('foo', 'n2', { volumes }),
    app('qux', 'n2', { volumes }),
  );
  const guard = (node: string, ...lost: string[]) =>
    createMountGuard(
      node,
      () => currentView,
      (name) => lost.includes(name),
    );
  expect(guard('n2').refusal('street-data')).toBeUndefined();
  expect(guard('n2').ownerHere('street-data')).toEqual({ name: 'foo', volumes });
  expect(guard('n2', 'foo').refusal('street-data')).toBeUndefined();
  expect(guard('n2', 'foo', 'qux').refusal('street-data')).toMatch(/does not hold its lease/);
  expect(guard('n3').refusal('street-data')).toBe('Volume street-data belongs to bar, whose master is n1.');
});

it('refuses a volume on a master that restarted while the app was moving away', () => {
  const guard = createMountGuard(
    'n1',
    () => view(app('foo', 'n1', { volumes: ['foo_data'] }), app('bar', 'n1', { volumes: ['bar_data'] })),
    () => false,
    ({ name }) => (name === 'foo' ? 'n2' : undefined),
  );
  expect(guard.refusal('foo_data')).toMatch(/may have moved to n2/);
  expect(guard.refusal('bar_data')).toBeUndefined();
});

describe('the exception that a move grants', () => {
  const volumes = ['foo_data'];

  it('expires when the record changes', () => {
    let currentView = view(app('foo', 'n2', { volumes }, 7));
    const guard = createMountGuard(
      'n1',
      () => currentView,
      () => false,
    );
    guard.allow(volumes);
    expect(guard.refusal('foo_data')).toBeUndefined();
    currentView = view(app('foo', 'n2', { volumes }, 8));
    expect(guard.refusal('foo_data')).toMatch(/whose master is n2/);
  });

  it('is revoked by the undo', () => {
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
