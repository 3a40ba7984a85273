import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { cliPage } from '../../../docs/generate/cli-page.ts';
import { root } from '../../../docs/generate/root.ts';
import { exitStatusesByCommand } from '../../../src/cli/exit.ts';
import { commandPath, loadProgram, withDescendants } from '../../../src/cli/program.ts';

test('docs/reference/cli.md is up to date', async () => {
  const hasPage = readFileSync(`${root}docs/reference/cli.md`, 'utf8') === (await cliPage());
  expect(hasPage, 'docs/reference/cli.md is outdated: run `npm run docs`').toBe(true);
});

test('every command-specific exit status belongs to an existing command', async () => {
  const leaves = withDescendants(await loadProgram()).filter(({ commands }) => commands.length === 0);
  expect(leaves.map(commandPath)).toEqual(expect.arrayContaining(Object.keys(exitStatusesByCommand)));
});
