import { join } from 'node:path';
import { execa } from 'execa';
import { expect, it } from 'vitest';
import { root } from '../../../lab/settings.ts';

/** Makes Node print the URL of each module that it loads. */
const TRACE = `data:text/javascript,import { registerHooks } from 'node:module';
  registerHooks({ load: (url, context, next) => (console.error(url), next(url, context)) });`;

async function modulesLoadedBy(...args: string[]): Promise<string[]> {
  const { stderr } = await execa(process.execPath, ['--import', TRACE, join(root, 'bin/covey'), ...args]);
  return stderr.split('\n');
}

it('covey --version loads no library except the argument parser', async () => {
  const modules = await modulesLoadedBy('--version');
  const libraries = modules.flatMap((url) => /node_modules\/([^/]+)/.exec(url)?.[1] ?? []);
  expect(new Set(libraries)).toEqual(new Set(['commander']));
});

it.each([
  [['app', 'preview', '--help'], 'app preview'],
  [['help', 'app', 'history'], 'app history'],
])('covey %j prints the help of %s', async (args, name) => {
  const { stdout } = await execa(process.execPath, [join(root, 'bin/covey'), ...args]);
  expect(stdout).toContain(`Usage: covey ${name} [options] `);
});

it('a command does not load the other commands', async () => {
  const modules = (await modulesLoadedBy('app', 'list', '--help')).join('\n');
  expect(modules).toContain('/src/cli/status/apps.ts');
  expect(modules).not.toContain('/src/cli/apps/deploy.ts');
});
