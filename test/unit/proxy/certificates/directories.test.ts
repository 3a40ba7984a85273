import { mkdir, mkdtemp, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createCaddyDirectories } from '../../../../src/proxy/certificates/directories.ts';

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-folders-'));
});
afterEach(() => rm(directory, { recursive: true, force: true }));

const ROOT = ['pki', 'authorities', 'local'];
const at = (...path: string[]) => join(directory, ...path);
const root = () => createCaddyDirectories(directory).read(...ROOT, 'root.crt');

/** Simulates a peer that is killed just before the nth rename of a `put`. */
async function killedBefore(nth: number): Promise<void> {
  let moves = 0;
  const killed = Promise.withResolvers<void>();
  const move: typeof rename = async (from, to) => {
    moves++;
    if (moves < nth) return rename(from, to);
    killed.resolve();
    return new Promise<never>(() => undefined); // a killed peer never continues
  };
  void createCaddyDirectories(directory, move).put(ROOT, { 'root.crt': 'new', 'root.key': 'new' });
  await killed.promise;
}

describe('sweep after a peer was killed while replacing a directory', () => {
  beforeEach(() => createCaddyDirectories(directory).put(ROOT, { 'root.crt': 'old', 'root.key': 'old' }));

  it.each([
    ['before the first rename', 1],
    ['after moving the old directory out', 3],
  ])('leaves the old directory in place if it was killed %s', async (_when, nth) => {
    await killedBefore(nth);
    await createCaddyDirectories(directory).sweep();
    expect(await root()).toBe('old');
    expect(await readdir(directory)).toEqual(['pki']);
  });

  it('restores the old directory even if Caddy has created a new one since', async () => {
    await killedBefore(3);
    await mkdir(at(...ROOT), { recursive: true });
    await writeFile(at(...ROOT, 'root.crt'), "Caddy's");
    await createCaddyDirectories(directory).sweep();
    expect(await root()).toBe('old');
    expect(await readdir(directory)).toEqual(['pki']);
  });

  it('does not restore the old directory once the new one is installed', async () => {
    // This is the state just before the exchange directory is removed.
    await mkdir(at('.covey/put-x/old'), { recursive: true });
    await writeFile(at('.covey/put-x/old/root.crt'), 'older');
    await writeFile(at('.covey/put-x/place'), ROOT.join('/'));
    await createCaddyDirectories(directory).sweep();
    expect(await root()).toBe('old');
    expect(await readdir(directory)).toEqual(['pki']);
  });
});

it('keeps the old directory if a rename fails during put', async () => {
  await createCaddyDirectories(directory).put(ROOT, { 'root.crt': 'old' });
  let moves = 0;
  const failing = createCaddyDirectories(directory, async (from, to) => {
    moves++;
    if (moves === 3) throw new Error('EIO: the disk');
    return rename(from, to);
  });
  await expect(failing.put(ROOT, { 'root.crt': 'new' })).rejects.toMatchObject({
    code: 'failed',
    message: expect.stringContaining('EIO'),
  });
  expect(await root()).toBe('old');
  expect(await readdir(at('.covey'))).toEqual([]);
});
