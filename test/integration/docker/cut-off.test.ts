import { mkdir, mkdtemp, rename, rm, rmdir, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { run } from '../../../src/lib/command.ts';
import { untilCutOff } from '../../../src/peer/cut-off.ts';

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
  for (const path of mounted.splice(0)) await run('umount', [path]);
  await rm(dir, { recursive: true });
});

/** As Docker mounts it into the peer's container. */
async function mount(from: string, to: string): Promise<string> {
  await run('mount', ['--bind', at(from), at(to)]);
  mounted.push(at(to));
  return at(to);
}

it.each(['a socket', 'a folder'])(
  'sees that %s is another one on the host than the mounted one',
  async (what) => {
    const [from, to] = what === 'a socket' ? ['docker.sock', 'mounted.sock'] : ['plugins', 'mounted'];
    const path = await mount(from, to);
    const stop = new AbortController();
    const seen = untilCutOff([at('nothing'), path], stop.signal, 10);
    await writeFile(at('new'), '');
    if (what === 'a socket') await rename(at('new'), at(from));
    else {
      await rmdir(at(from));
      await mkdir(at(from));
    }
    expect(await seen).toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining(`${path} was recreated on the host`),
    });
  },
);

it('one in a mounted folder may go and come back', async () => {
  await writeFile(at('plugins/docker.sock'), '');
  const path = join(await mount('plugins', 'mounted'), 'docker.sock');
  const stop = new AbortController();
  const looks: number[] = [];
  const seen = untilCutOff([path], stop.signal, 1).finally(() => looks.push(0));
  await rm(at('plugins/docker.sock'));
  expect(await Promise.race([seen, untilCutOff([path], AbortSignal.timeout(100), 1)])).toBeUndefined();
  await writeFile(at('plugins/docker.sock'), '');
  expect(looks).toEqual([]);
  stop.abort();
  expect(await seen).toBeUndefined();
});
