import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, it } from 'vitest';
import { loadCommands } from '../../../../src/cli/commands.ts';

it("the node's CLI refuses only the cluster commands that need SSH or the saved clusters", async () => {
  await using programs = await mkdtempDisposable(join(tmpdir(), 'covey-on-node-'));
  await writeFile(join(programs.path, 'docker'), '#!/bin/sh\nexit 1\n', { mode: 0o755 });
  const env = { PATH: `${programs.path}:${process.env.PATH}`, XDG_CACHE_HOME: programs.path };
  const cluster = (await loadCommands()).find((each) => each.name() === 'cluster');
  const refused: string[] = [];
  for (const name of cluster?.commands.map((each) => each.name()) ?? []) {
    const { stderr } = await execa('sh', ['node/covey', 'cluster', name, '--help'], { env, reject: false });
    if (stderr.includes('stores the CA key')) refused.push(name);
  }
  expect(refused).toEqual([
    'init',
    'list',
    'use',
    'upgrade',
    'reboot',
    'grow',
    'firewall',
    'secure',
    'uninstall',
  ]);
});
