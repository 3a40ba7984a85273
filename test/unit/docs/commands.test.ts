// Checks the commands that the manual, the examples and the web UI show.
// `test/unit/cli/suggested-commands.test.ts` checks those in messages.
import { globSync, readFileSync } from 'node:fs';
import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { root } from '../../../docs/generate/root.ts';
import { loadProgram } from '../../../src/cli/program.ts';

const program = await loadProgram();

/** Returns the first word that is not a current command or flag. Placeholders are accepted. */
function findUnknownWord(line: string): string | undefined {
  let command: Command = program;
  let isValue = false;
  for (const word of line.replace(/'[^']*'|"[^"]*"/g, 'TEXT').split(/ +/)) {
    if (/^(--$|[|&;<>#])/.test(word) || command.name() === 'help') break;
    if (isValue) isValue = false;
    else if (/^--?[a-z]/.test(word)) {
      const name = /^[\w-]+/.exec(word)?.[0];
      const option = [command, program]
        .flatMap((each) => each.createHelp().visibleOptions(each))
        .find(({ long, short }) => name === long || name === short);
      if (option === undefined) return word;
      isValue = option.required && !word.includes('=');
    } else if (command.commands.length > 0) {
      if (/^(COMMAND|NOUN|…|\[options\]|\d.*)$/.test(word)) break;
      const subcommand = command.commands.find((each) => each.name() === word.split(/\\?\||[;)]/)[0]);
      if (subcommand === undefined) return word;
      command = subcommand;
    }
    if (/[;)]$/.test(word)) break;
  }
  return undefined;
}

/** Returns the arguments of each `covey` command in a page's code blocks and code spans. */
function commandsInPage(page: string): string[] {
  const parts = page.split(/^ *```.*$/m);
  const code = parts.flatMap((part, at) =>
    at % 2 === 1
      ? part.replace(/ # .*/g, '').split('\n')
      : [...part.matchAll(/`([^`]+)`/g)].map(([, span = '']) => span.replace(/\s+/g, ' ')),
  );
  return code.flatMap((line) =>
    [...line.matchAll(/(?<=^ *|[$|&;] |\$\()covey (?=([^`]+))/g)].map(([, args = '']) => args.trim()),
  );
}

/** Returns the start of each command that the web UI builds as a list of words. */
const commandsInWeb = (source: string): string[] =>
  [...source.matchAll(/\bcommand(?:=\{|: | = )\[((?:\s*'[\w-]+',?)+)/g)].map(([, words = '']) =>
    words.replace(/[',\s]+/g, ' ').trim(),
  );

test.each([
  ['the manual', ['README.md', 'CONTRIBUTING.md', 'docs/**/*.md', 'examples/*/README.md'], commandsInPage],
  ['the web UI', ['web/**/*.{ts,tsx}'], commandsInWeb],
])('every command and flag in %s exists', (_, patterns, commandsIn) => {
  const commands = globSync(patterns, { cwd: root }).flatMap((file) =>
    commandsIn(readFileSync(`${root}${file}`, 'utf8')).map((line) => ({ file, line })),
  );
  expect(commands.length).toBeGreaterThan(30);
  expect(
    commands.filter(({ line }) => findUnknownWord(line)).map(({ file, line }) => `${file}: covey ${line}`),
  ).toEqual([]);
});

test.each([
  ['apps', 'apps'],
  ['--cluster office snapshot shop', 'shop'],
  ['failover APP on', 'APP'],
  ['move shop --to node1 --slave node2', '--slave'],
  ['exec shop db -- psql --slave', undefined],
])('the first unknown word of covey %s is %s', (line, word) => {
  expect(findUnknownWord(line)).toBe(word);
});
