import { readFile, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { push, REGISTRY, startRegistry, stopRegistry } from '../../e2e/registry.ts';
import { covey, must } from '../../e2e/support.ts';
import { createLaptop, type Laptop, removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_DOCKERFILE, NOTES_TEMPLATE, notesCompose } from '../../e2e/up/notes-project.ts';

const APP = 'copied';
const TENANT = 'cp-agency';
const STRANGER = 'cp-stranger';
const BASE = `${REGISTRY}/debian:1`;
const tokens = new Map<string, string>();
let laptop: Laptop;

const runAs = (user: string, ...args: string[]) =>
  laptop.attempt('.', args, { COVEY_TOKEN: tokens.get(user) ?? '' });
const inContainer = (...argv: string[]) => must('node3', 'covey', 'exec', APP, '--', ...argv);
const readLocal = (path: string) => readFile(join(laptop.pathOf('.'), path), 'utf8');

async function removeAll(): Promise<void> {
  await removeApp(APP);
  for (const user of [TENANT, STRANGER]) await covey('node1', 'user', 'remove', user);
}

beforeAll(async () => {
  laptop = await createLaptop();
  await removeAll();
  await startRegistry('node1');
  await push('node1', 'debian:trixie-slim', BASE);
  const limits = ['--repo', 'covey:*', '--domain', '*.cp.lab', '--memory', '1G', '--disk', '100M'];
  for (const user of [TENANT, STRANGER]) {
    await must('node1', 'covey', 'user', 'add', user, '--role', 'tenant', ...limits);
    tokens.set(user, (await must('node1', 'covey', 'token', 'add', user)).trim());
  }
  const files = {
    'compose.yaml': notesCompose(),
    Dockerfile: NOTES_DOCKERFILE.replace('debian:trixie-slim', BASE),
    '.env': 'PASSWORD=of-the-tenant\n',
  };
  await laptop.write(APP, files, NOTES_TEMPLATE);
  const options = ['--domain', 'shop.cp.lab', '--master', 'node1', '--slave', 'node2', '--yes'];
  const { exitCode, all } = await laptop.attempt(APP, ['up', ...options], {
    COVEY_TOKEN: tokens.get(TENANT) ?? '',
  });
  if (exitCode !== 0) throw new Error(all);
});
afterAll(async () => {
  await removeAll();
  await stopRegistry('node1');
  await laptop.remove();
});

it('a tenant copies in both directions, and the printed command restores the replaced file', async () => {
  await laptop.write('theme', { 'css/site.css': 'first\n' });
  const first = await runAs(TENANT, 'cp', 'theme', `${APP}:web:/uploads`);
  expect(first.all).toBe(`Copied 1 file (6 B) to ${APP}:web:/uploads/theme.`);

  await laptop.write('theme', { 'css/site.css': 'second\n' });
  const second = await runAs(TENANT, 'cp', 'theme', `${APP}:/uploads`);
  expect(await inContainer('cat', '/uploads/theme/css/site.css')).toBe('second\n');
  const [, restore = ''] = /^ {2}covey (snapshot restore .*@\+before-copy)$/m.exec(second.stdout) ?? [];
  expect(await runAs(TENANT, ...restore.split(' '), '--yes')).toMatchObject({ exitCode: 0 });

  expect(await runAs(TENANT, 'cp', `${APP}:/uploads/theme`, 'restored')).toMatchObject({ exitCode: 0 });
  expect(await readLocal('restored/css/site.css')).toBe('first\n');
  expect(await laptop.covey('.', 'history', APP)).toMatch(/\bcp\b/);
});

it("copies from and to the node's own files with the covey command of a node", async () => {
  const script = `cd "$(mktemp -d)"; trap 'rm -r "$PWD"' EXIT; echo from-node > note
    covey cp note ${APP}:/uploads >&2; covey --json cp ${APP}:/uploads/note "$PWD/back" >&2; cat back`;
  expect(await must('node3', 'sh', '-ec', script)).toBe('from-node\n');
});

it('rejects another tenant, a copy over the quota, and replacing a file without a snapshot', async () => {
  expect(await runAs(STRANGER, 'cp', `${APP}:/uploads`, 'foreign')).toMatchObject({ exitCode: 66 });
  expect(await runAs(STRANGER, 'cp', 'theme', `${APP}:/uploads`)).toMatchObject({ exitCode: 66 });

  await laptop.write('.', { large: '', release: 'patched\n' });
  await truncate(laptop.pathOf('large'), 150 * 1024 ** 2);
  expect((await runAs(TENANT, 'cp', 'large', `${APP}:/uploads`)).all).toContain('exceeds the disk quota');

  expect((await runAs(TENANT, 'cp', 'release', `${APP}:/srv`)).all).toContain('--force');
  expect((await runAs(TENANT, 'cp', 'release', `${APP}:/srv`, '--force')).all).toContain('no snapshot');
  expect(await inContainer('cat', '/srv/release')).toBe('patched\n');
});

it('copies in both directions after the app was stopped and moved', async () => {
  await laptop.covey('.', 'stop', APP);
  await laptop.covey('.', 'move', APP, '--to', 'node2');
  await laptop.covey('.', 'cp', 'theme/css/site.css', `${APP}:/uploads/added.css`);
  await laptop.covey('.', 'cp', `${APP}:/uploads`, 'moved');
  expect(await readLocal('moved/theme/css/site.css')).toBe('first\n');
  await laptop.covey('.', 'start', APP);
  expect(await inContainer('cat', '/uploads/added.css')).toBe('second\n');
  for (const node of ['node1', 'node2'])
    expect(await must(node, 'ls', '-A', '/var/lib/buttervolume/copies')).toBe('');
});
