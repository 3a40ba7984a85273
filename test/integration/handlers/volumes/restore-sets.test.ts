import { writeFile } from 'node:fs/promises';
import { expect, it } from 'vitest';
import { kv } from '../../../support/consul-fixture.ts';
import { store } from '../../../support/store-fixture.ts';
import { APP, cluster, DB, file, read, useCluster } from './restore-cluster.ts';

useCluster();

const FILES = 'shopmasterddb14_files';
const CACHE = 'shopmasterddb14_cache';

it('a restore of an app with settings uses the newest complete set of its replicated volumes', async () => {
  const volumes = [DB, FILES, CACHE];
  const record = { repo_url: 'https://h/shop', branch: 'master', master: 'n1', slave: 'n2', deploy_id: 'id' };
  const schedules = [{ volume: CACHE, replicate: 'off' }];
  await kv.put(`app/${APP}`, JSON.stringify({ ...record, volumes, schedules, settings: {} }));
  for (const volume of volumes) await store.create(volume);
  for (const [text, members] of [
    ['deployed', volumes],
    ['replicated', [DB, FILES]],
    ['alone', [DB]],
  ] as const) {
    for (const volume of volumes) await writeFile(file(volume), text);
    await store.snapshotSet(members);
  }
  await cluster().restore({ at: new Date(Date.now() + 1_000).toISOString() });
  expect(await Promise.all(volumes.map(read))).toEqual(['replicated+started', 'replicated', 'deployed']);
});
