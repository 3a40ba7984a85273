import { mkdir, mkdtemp, rename, rm, rmdir, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { runCommand } from '../../../src/lib/command.ts';
import { waitForStaleMount } from '../../../src/peer/stale-mounts.ts';

let dir: string;
const at = (name: string) => join(dir, name);
const mounted: string[] = [];
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'covey-cut-off-'));
  await writeFile(at('docker.sock'), '');
  await writeFile(at('mounted.sock'), '');
  await mkdir(at('plugins'));
  await mkdir(at('mounted'));
});
afterEach(async () => {
  for (const path of mounted.splice(0)) await runCommand('umount', [path]);
  await rm(dir, { recursive: true });
});

/** Bind-mounts `from` at `to`, as Docker does for the peer's container. Returns the mount point. */
async function mount(from: string, to: string): Promise<string> {
  await runCommand('mount', ['--bind', at(from), at(to)]);
  mounted.push(at(to));
  return at(to);
}

it.each(['a socket', 'a directory'])(
  'reports that %s was recreated on the host while the old one is still mounted',
  async (kind) => {
    const [from, to] = kind === 'a socket' ? ['docker.sock', 'mounted.sock'] : ['plugins', 'mounted'];
    const path = await mount(from, to);
    const stop = new AbortController();
    const detection = waitForStaleMount([at('nothing'), path], stop.signal, 10);
    await writeFile(at('new'), '');
    if (kind === 'a socket') await rename(at('new'), at(from));
    else {
      await rmdir(at(from));
      await mkdir(at(from));
    }
    expect(await detection).toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining(`${path} was recreated on the host`),
    });
  },
);

it('ignores a socket that is deleted and recreated inside a mounted directory', async () => {
  await writeFile(at('plugins/docker.sock'), '');
  const path = join(await mount('plugins', 'mounted'), 'docker.sock');
  const stop = new AbortController();
  const completions: number[] = [];
  const detection = waitForStaleMount([path], stop.signal, 1).finally(() => completions.push(0));
  await rm(at('plugins/docker.sock'));
  expect(
    await Promise.race([detection, waitForStaleMount([path], AbortSignal.timeout(100), 1)]),
  ).toBeUndefined();
  await writeFile(at('plugins/docker.sock'), '');
  expect(completions).toEqual([]);
  stop.abort();
  expect(await detection).toBeUndefined();
});
