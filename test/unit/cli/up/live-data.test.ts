import { mkdtemp, realpath, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { assertSeedsAreIdle } from '../../../../src/cli/up/live-data.ts';
import { writeSourceTree } from '../../../support/source-tree.ts';

let home: string;
beforeAll(async () => {
  home = await realpath(await mkdtemp(join(tmpdir(), 'covey-live-')));
  await writeSourceTree(home, { 'shop/var/app.sqlite': '', 'shop/src/a': '' });
  await symlink('shop', join(home, 'link'));
  const docker = '#!/bin/sh\nif [ "$1" = ps ]; then echo 1; else cat "$0.json"; fi\n';
  await writeFile(join(home, 'docker'), docker, { mode: 0o755 });
  vi.stubEnv('PATH', `${home}:${process.env.PATH}`);
});
afterAll(async () => {
  vi.unstubAllEnvs();
  await rm(home, { recursive: true });
});

/** Checks ./var/app.sqlite of `shop` while a container has these mounts, as `SOURCE:TARGET[:ro]`. */
async function check(mounts: string[], project?: string): Promise<void> {
  const container = {
    Id: 'a1',
    Name: '/web-1',
    Labels: project ? { 'com.docker.compose.project.working_dir': join(home, project) } : null,
    Mounts: mounts
      .map((mount) => mount.split(':'))
      .map(([source = '', target, mode]) => ({ Source: join(home, source), Destination: target, RW: !mode })),
  };
  await writeFile(join(home, 'docker.json'), JSON.stringify(container));
  await assertSeedsAreIdle(join(home, 'shop'), ['var/app.sqlite'], new AbortController().signal);
}

it.each<[string, string[], string?]>([
  ['the file', ['shop/var/app.sqlite:/app.sqlite']],
  ['its directory', ['shop/var:/var/app']],
  ['the project', ['shop:/app', 'volume:/app/node_modules']],
  ['a link to the project', ['link:/app']],
  ["the parent of its own project's directory", ['.:/app'], 'shop'],
])('data is not uploaded while a container mounts %s', async (_, mounts, project) => {
  await expect(check(mounts, project)).rejects.toMatchObject({
    code: 'refused',
    hint: expect.stringContaining('`docker stop web-1`'),
  });
});

it.each<[string, string[], string?]>([
  ['another directory', ['shop/src:/app']],
  ['the project read-only', ['shop:/app:ro']],
  ['a volume over the data', ['shop:/app', 'volume:/app/var']],
  ['the home directory for another project', ['.:/home'], 'editor'],
])('data is uploaded while a container mounts %s', async (_, mounts, project) => {
  await expect(check(mounts, project)).resolves.toBeUndefined();
});
