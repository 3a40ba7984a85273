import { writeFile } from 'node:fs/promises';
import { expect, it } from 'vitest';
import { readApp } from '../../../../src/cluster/view.ts';
import { publishIdleVolumes } from '../../../../src/handlers/status/idle-volumes.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { store, useStore } from '../../../support/store-fixture.ts';

useStore();

const RECORD = { repo_url: 'r', branch: 'b', master: 'node1', slave: 'node2', volumes: ['db', 'files'] };

/** Runs one comparison on node1, and returns the published facts in their order. */
async function compare(): Promise<[kind: string, facts: unknown[]][]> {
  const apps = [readApp('shop', JSON.stringify(RECORD), 1)];
  const published: [string, unknown[]][] = [];
  const done = new AbortController();
  await publishIdleVolumes(
    {
      node: 'node1',
      view: () => ({ apps, maintenance: new Set(), members: [] }),
      store,
      logger: createLogger({ level: 'silent' }),
      publish: (kind, facts) => {
        published.push([kind, [...facts.values()]]);
        done.abort();
      },
    },
    done.signal,
  );
  return published;
}

it('withdraws a volume that has changed before it publishes the time of the comparison', async () => {
  for (const volume of RECORD.volumes) await store.create(volume);
  const db = { volume: 'db', snapshot: await store.snapshot('db') };
  const files = { volume: 'files', snapshot: await store.snapshot('files') };
  const compared = ['compared', [{ at: expect.any(Number) }]];
  expect(await compare()).toEqual([['unchanged', [db, files]], compared]);

  await writeFile(`${store.volumePath('db')}/row`, 'not replicated');
  expect(await compare()).toEqual([['unchanged', [files]], compared]);
});
