import { afterAll, beforeAll, expect, it } from 'vitest';
import type { StatusReply__Output as StatusReply } from '../../src/generated/covey/v1/StatusReply.ts';
import { changePeerSettings, restorePeerSettings } from '../e2e/peer-settings.ts';
import { covey, eventually, must, record } from '../e2e/support.ts';
import { createLaptop, type Laptop, removeApp } from '../e2e/up/laptop.ts';
import { NOTES_DOCKERFILE, NOTES_TEMPLATE, notesCompose } from '../e2e/up/notes-project.ts';

const APP = 'zoned';
const POLL = { timeout: 30_000, interval: 1_000 };
let laptop: Laptop;

async function appsInOneZone(): Promise<string[]> {
  const { details } = JSON.parse((await covey('node3', 'status', '--json')).stdout) as StatusReply;
  return details
    .filter(({ reason, app }) => reason === 'replica-same-zone' && app === APP)
    .map(({ app }) => app);
}

beforeAll(async () => {
  laptop = await createLaptop();
  await changePeerSettings((node) => ({ zone: node === 'node3' ? 'lyon' : 'paris' }));
  await eventually(
    () => must('node3', 'covey', 'node', 'list'),
    (table) => table.match(/paris|lyon/g)?.length === 3,
  );
  const files = {
    'compose.yaml': notesCompose(),
    Dockerfile: NOTES_DOCKERFILE,
    release: 'one\n',
    '.env': 'PASSWORD=zoned-4711\n',
    'data/notes': 'seeded\n',
  };
  await laptop.write(APP, files, NOTES_TEMPLATE);
});
afterAll(async () => {
  await must('node3', 'covey', 'node', 'uncordon', 'node1');
  await Promise.all([removeApp(APP), laptop.remove()]);
  await restorePeerSettings();
});

it('`up` chooses a slave in another zone', async () => {
  await laptop.covey(APP, 'up', '--domain', 'zoned.up.lab', '--master', 'node1', '--yes');
  expect(await record(APP)).toMatchObject({ master: 'node1', slave: 'node3' });
  expect(await appsInOneZone()).toEqual([]);
});

it('status reports a slave that was named in the zone of its master', async () => {
  await must('node3', 'covey', 'move', APP, '--to', 'node1', '--replica', 'node2', '--wait');
  await expect.poll(appsInOneZone, POLL).toEqual([APP]);
});

it('a drain leaves the master and the slave in different zones', async () => {
  await must('node3', 'covey', 'node', 'drain', 'node1', '--yes');
  const { master, slave } = (await record(APP)) as { master: string; slave: string };
  expect(master).not.toBe('node1');
  expect([master, slave]).toContain('node3');
  await expect.poll(appsInOneZone, POLL).toEqual([]);
});
