import { expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import { outageCertificateJobs } from '../../../../src/handlers/certificates/certificates.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { startSchedule } from '../../../support/schedule.ts';

const app = (name, master, slave = null) => ({
  name,
  index: 1,
  record: parseRecord(
    name,
    JSON.stringify({ repo_url: 'r', branch: 'b', master, slave, domains: [`${name}.lab`] }),
  ),
});
const viewWith = (...apps) => ({ apps, maintenance: new Set(), members: [] });

function startNode3(view) {
  const cache = new Map();
  const masters = { areDown: false };
  const client = {
    async *certificates(_master, hosts) {
      if (masters.areDown) throw new CoveyError('unavailable', 'The node is off.');
      yield* hosts.map((host) => ({ host }));
    },
  };
  const times = { first: 5, every: 5, retry: 5 };
  const kind = outageCertificateJobs({
    node: 'node3',
    client,
    cache,
    times,
    logger: createLogger({ level: 'silent' }),
  });
  return { ...startSchedule([kind], view), masters, cached: () => Object.fromEntries(cache) };
}

it('a node caches the certificates of the apps of which it is neither master nor slave', async () => {
  const { cached } = startNode3(
    viewWith(app('a', 'node1'), app('b', 'node1', 'node2'), app('c', 'node2', 'node3'), app('d', 'node3')),
  );
  await expect.poll(cached).toEqual({ node1: [{ host: 'a.lab' }, { host: 'b.lab' }] });
});

it('a cached certificate stays while its master is down, and is dropped with its app', async () => {
  const { cached, masters, logLines, change } = startNode3(viewWith(app('a', 'node1')));
  await expect.poll(cached).toHaveProperty('node1');
  masters.areDown = true;
  await expect.poll(() => logLines).toHaveLength(1);
  expect(cached()).toEqual({ node1: [{ host: 'a.lab' }] });
  change(viewWith());
  await expect.poll(cached).toEqual({});
});
