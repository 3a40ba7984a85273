import { chmod, mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { isDeployed } from '../../../../src/cli/cluster-file/directory-source.ts';
import { readLocalOrigin } from '../../../../src/cli/up/origin/local-origin.ts';
import { prepareUpload } from '../../../../src/cli/up/upload/prepare-upload.ts';

test('a file that becomes executable is a change, and another mode is none', async ({ signal }) => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'covey-source-'));
  const script = join(directory.path, 'start.sh');
  await writeFile(script, 'true');
  await writeFile(join(directory.path, 'compose.yaml'), 'services: {}');
  const withMode = async (mode: number) => {
    await chmod(script, mode);
    return prepareUpload(directory.path, { omit: [], data: [], required: [] }, signal);
  };
  const origin = await readLocalOrigin(directory.path, signal, await withMode(0o644));
  expect(isDeployed(await withMode(0o664), origin)).toBe(true);
  expect(isDeployed(await withMode(0o755), origin)).toBe(false);
  expect(isDeployed(await withMode(0o755), { ...origin, executables: '' })).toBe(true);
});
