import { expect, it } from 'vitest';
import { heavyReplicationNotices } from '../../../../src/handlers/volumes/rounds/problems.ts';
import { GIB } from '../../../../src/lib/bytes.ts';

it('names the app whose replication writes 560 GiB a day, and not its neighbor', () => {
  const perDay = { rewriter: 560 * GIB, blog: GIB };
  const apps = Object.keys(perDay).map((name) => ({
    name,
    record: { master: 'n1', slave: 'n2', volumes: [name] },
  }));
  const volumes = Object.entries(perDay).map(([volume, bytesPerDay]) => ({
    volume,
    replicatedTo: 'n2',
    bytesPerDay,
  }));
  expect(heavyReplicationNotices(apps as never, [{ name: 'n1', reachable: true, volumes }])).toMatchObject([
    { app: 'rewriter', reason: 'replication-heavy', message: expect.stringContaining('560') },
  ]);
});
