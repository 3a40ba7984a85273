import { describe, expect, it, vi } from 'vitest';
import { recordSchema } from '../../../../src/app/record.ts';
import { formatReleases } from '../../../../src/app/releases.ts';
import { findMoment } from '../../../../src/handlers/backups/moments/find-moment.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { formatSnapshotName } from '../../../../src/volumes/snapshot-name.ts';

const START = Date.parse('2027-01-01T00:00:00Z');
const timeOf = (hour: number) => START + hour * 3_600_000;
const snapshotAt = (hour: number, volume = 'shop_db', label?: string) =>
  formatSnapshotName(volume, timeOf(hour) * 1_000, label);

const recordOf = (id: string, hour: number, volumes = ['shop_db']) =>
  recordSchema.parse({
    ...{ repo_url: 'covey://apps/shop', branch: 'main', master: 'node1', slave: 'node2', volumes },
    ...{ caddyfile: '', haproxy: {}, ct: {}, pubkeys: {}, domains: [], urls: '' },
    deploy_id: id,
    deploy_date: `${new Date(timeOf(hour)).toISOString().slice(0, 19).replaceAll(':', '')}.000000`,
    created_at: timeOf(1),
  });

const images = { node: 'node1', ids: {} };

/** `one` ran from 10 to 20 with a volume that `two` lacks. Its deploy took the last snapshots at 19.9. */
const RELEASES = [
  {
    record: recordOf('one', 10, ['shop_db', 'shop_old']),
    images,
    ended: {
      at: timeOf(20),
      snapshots: { shop_db: snapshotAt(19.9), shop_old: snapshotAt(19.9, 'shop_old') },
    },
  },
  { record: recordOf('two', 19.8), images, ended: null },
];
const SNAPSHOTS = [
  ...[0.5, 5, 12, 19.9].flatMap((hour) => [snapshotAt(hour), snapshotAt(hour, 'shop_old')]),
  snapshotAt(19.92, 'shop_db', 'before-rollback'),
  snapshotAt(20.1, 'shop_old', 'removed'),
  snapshotAt(19.95),
  snapshotAt(30),
];

async function find(
  query: { hour?: number; snapshots?: string[]; sources?: string },
  { nodes = { node1: SNAPSHOTS, node2: SNAPSHOTS }, backups = [] as number[] | Error } = {},
) {
  const list = vi.fn(async () => {
    if (backups instanceof Error) throw backups;
    return backups.map((hour) => ({ app: 'shop', at: timeOf(hour) }));
  });
  const deps = {
    kv: { get: async () => ({ value: formatReleases(RELEASES) }) },
    members: async () => Object.keys(nodes).map((name) => ({ name, state: 'alive' })),
    peer: (node: string) => ({ Snapshots: async () => ({ snapshots: nodes[node] }) }),
    timeouts: { observe: 1_000 },
    backups: { find: async () => ({}), list },
  };
  const existing = { name: 'shop', record: RELEASES[1].record, index: 1 };
  const until = timeOf(query.hour ?? 100) * 1_000;
  const warnings: string[] = [];
  const options = { signal: new AbortController().signal, warn: ({ reason }) => warnings.push(reason) };
  const found = await findMoment(
    deps,
    { app: 'shop', existing, snapshots: [], sources: 'both', ...query, until },
    options,
  );
  const hour = Math.round((found.at - START) / 36_000) / 100;
  const source = 'backup' in found ? 'backup' : `${found.release.record.deploy_id} on ${found.node}`;
  return {
    text: [`${hour}: ${source}`, ...warnings].join(', '),
    found,
    hasListed: list.mock.calls.length > 0,
  };
}

describe('a time', () => {
  it.each([
    [31, '30: two on node2'],
    [29, '19.95: two on node2'],
    [19.92, '19.9: one on node2'],
    [13, '12: one on node2'],
    [9, '5: one on node2, release-unknown'],
  ])('%d selects the release that wrote the newest snapshots', async (hour, expected) => {
    expect((await find({ hour })).text).toBe(expected);
  });

  it('selects the node with the newest data', async () => {
    const nodes = { node1: SNAPSHOTS, node2: SNAPSHOTS.slice(0, -1) };
    expect((await find({}, { nodes })).text).toBe('30: two on node1');
  });

  it('selects no snapshot and no backup of an earlier app with the name', async () => {
    await expect(find({ hour: 2 }, { backups: [0.7] })).rejects.toThrow(
      'There is no snapshot or backup of shop',
    );
  });

  it.each([
    [{ hour: 18 }, [15], '15: backup'],
    [{ hour: 18 }, [11, 12], '12: one on node2'],
    [{ hour: 9 }, [5], '5: backup'],
    [{ hour: 4 }, [2, 3, 6], '3: backup'],
    [{ hour: 18, sources: 'snapshots' }, [15], '12: one on node2'],
    [{ hour: 18, sources: 'backups' }, [11], '11: backup'],
    [{ hour: 18 }, new CoveyError('unavailable', 'down'), '12: one on node2, backups-not-checked'],
  ])('%j with the backups %j selects %s', async (query, backups, expected) => {
    expect((await find(query, { backups })).text).toBe(expected);
  });

  it('does not wait for the backup store if a snapshot is close', async () => {
    expect((await find({ hour: 12.5 }, { backups: [12.2] })).hasListed).toBe(false);
  });

  it('fails with the error of the backup store if there is no snapshot', async () => {
    await expect(find({ hour: 2 }, { backups: new CoveyError('unavailable', 'down') })).rejects.toThrow(
      'down',
    );
  });
});

describe('a named snapshot', () => {
  it.each([
    [snapshotAt(12), '12: one on node2', snapshotAt(12, 'shop_old')],
    [snapshotAt(19.92, 'shop_db', 'before-rollback'), '19.92: one on node2', snapshotAt(19.9, 'shop_old')],
    [snapshotAt(20.1, 'shop_old', 'removed'), '20.1: one on node2', snapshotAt(19.95)],
  ])('%s gets its release and the other volumes of its time', async (name, expected, other) => {
    const { text, found } = await find({ snapshots: [name] });
    expect([text, ...found.snapshots.map((each) => each.name)]).toEqual([expected, name, other]);
  });

  it.each([
    [snapshotAt(12, 'blog_db'), 'does not belong to a replicated volume'],
    [snapshotAt(13), 'No live node has'],
    [snapshotAt(0.5), 'No live node has'],
  ])('%s is refused', async (name, message) => {
    await expect(find({ snapshots: [name] })).rejects.toThrow(message);
  });
});
