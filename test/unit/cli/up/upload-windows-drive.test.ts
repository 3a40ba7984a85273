import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { UploadManifest } from '../../../../src/app/settings/upload-manifest.ts';
import { prepareUpload } from '../../../../src/cli/up/upload/prepare-upload.ts';
import type { UploadPaths } from '../../../../src/cli/up/upload/project-needs.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { writeSourceTree } from '../../../support/source-tree.ts';

const system = vi.hoisted(() => ({ type: 0, kernel: '' }));
vi.mock('node:fs/promises', async (original) => ({
  ...(await original<object>()),
  statfs: async () => ({ type: system.type }),
}));
vi.mock('node:os', async (original) => ({ ...(await original<object>()), release: () => system.kernel }));

const WSL_KERNEL = '6.6.87.2-microsoft-standard-WSL2';
const [WSL1_DRIVE, PLAN9, FUSE, EXT4] = [0x53464846, 0x01021997, 0x65735546, 0xef53];

/** Uploads a directory in which everything has mode 777. Returns the modes that the manifest sets. */
async function uploadedModes(type: number, kernel: string, paths: Partial<UploadPaths> = {}) {
  Object.assign(system, { type, kernel });
  const root = await mkdtemp(join(tmpdir(), 'covey-drive-'));
  onTestFinished(() => rm(root, { recursive: true }));
  await writeSourceTree(root, { 'app/index.php': '', 'app/my.cnf': '' });
  await runCommand('chmod', ['-R', '777', root]);
  const selected = { omit: [], data: [], required: [], ...paths };
  const { objects } = await prepareUpload(root, selected, new AbortController().signal);
  const blob = objects.find(({ content }) => `${content}`.startsWith('{"version"'));
  const entries: UploadManifest['entries'] = blob ? JSON.parse(`${blob.content}`).entries : [];
  return Object.fromEntries(entries.map(({ path, mode }) => [path, mode.toString(8)]));
}

it.each([
  ['WSL 1', WSL1_DRIVE],
  ['9p', PLAN9],
  ['virtiofs', FUSE],
])('does not store the mode 777 of a Windows drive (%s)', async (_, type) => {
  expect(await uploadedModes(type, WSL_KERNEL)).toEqual({});
});

it.each([
  ["WSL's own disk", EXT4, WSL_KERNEL],
  ['a FUSE mount outside WSL', FUSE, '6.12.0-amd64'],
])('stores the mode 777 on %s', async (_, type, kernel) => {
  expect(await uploadedModes(type, kernel)).toEqual({
    app: '777',
    'app/index.php': '777',
    'app/my.cnf': '777',
  });
});

it('from a Windows drive, a writable mount stays writable, except for strict configuration', async () => {
  const modes = await uploadedModes(PLAN9, WSL_KERNEL, { writable: [{ path: 'app', target: '/app' }] });
  expect(modes).toEqual({ app: '777', 'app/index.php': '777', 'app/my.cnf': '755' });
});

it('from a Windows drive, data is writable only by the owner that the node gives it', async () => {
  const modes = await uploadedModes(PLAN9, WSL_KERNEL, { data: ['app'] });
  expect(modes).toEqual({ app: '755', 'app/index.php': '755', 'app/my.cnf': '755' });
});
