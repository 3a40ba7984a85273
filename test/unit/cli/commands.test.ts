import type { Command } from 'commander';
import { describe, expect, it } from 'vitest';
import { commandNames, loadCommands } from '../../../src/cli/commands.ts';
import {
  commandPath,
  createProgram,
  loadProgram,
  parseGlobalOptions,
  withDescendants,
} from '../../../src/cli/program.ts';

const program = await loadProgram();
const commands = program.createHelp().visibleCommands(program).flatMap(withDescendants);

function helpOf(command: Command): string {
  let help = '';
  command.configureOutput({ writeOut: (text) => (help += text) }).outputHelp();
  return help;
}

describe.each(commands.map((command) => [commandPath(command), command] as const))(
  'the help of %s',
  (_, command) => {
    it('has an example', () => {
      expect(helpOf(command)).toMatch(/Examples?:\n {2}covey /);
    });

    it('has descriptions that start in lower case and have no final period', () => {
      const options = command.createHelp().visibleOptions(command);
      for (const text of [command.description(), ...options.map(({ description }) => description)])
        expect(text).toMatch(/^[a-z].*[^.]$/);
    });

    it('wraps its text at 80 columns', () => {
      const text =
        helpOf(command)
          .slice(command.helpInformation().length)
          .split(/^Examples?:$/m)[0] ?? '';
      expect(text.split('\n').filter((line) => line.length > 80)).toEqual([]);
    });
  },
);

it('covey --help fits on one screen, and lists the everyday commands first', () => {
  const lines = helpOf(program).trimEnd().split('\n');
  expect(lines.length).toBeLessThanOrEqual(50);
  expect(lines.filter((line) => line.length > 80 || /^ {3}/.test(line))).toEqual([]);
  expect(lines.filter((line) => /^\S.*:$/.test(line))).toEqual([
    'Everyday commands:',
    'Apps and their data:',
    'Cluster:',
    'CLI:',
  ]);
  expect(lines.flatMap((line) => /^ {2}(\S+)/.exec(line)?.[1] ?? [])).toEqual(commandNames);
});

it('the help does not show the old names of commands and flags', () => {
  for (const command of [program, ...commands])
    expect(helpOf(command)).not.toMatch(/\b(try|prove)\b|--(longest|slave|no-slave|dry-run|service|off)\b/);
});

it.each(program.commands.flatMap((noun) => noun.commands.map((each) => [noun.name(), each.name()])))(
  'covey %s %s is registered under its own name',
  async (noun, name) => {
    const [loaded] = await loadCommands([noun, name]);
    expect(loaded?.commands.map((each) => each.name())).toContain(name);
  },
);

it.each([
  ['status', ['status']],
  ['--json --peer node2 status', ['status']],
  ['--cluster status app --json list', ['app', 'list']],
  ['exec shop -- covey --version', ['exec']],
  ['cluster dns show', ['cluster', 'dns']],
])('"covey %s" loads %j', async (line, path) => {
  const loaded = await loadCommands(parseGlobalOptions(createProgram(), line.split(' ')));
  expect(loaded.map((command) => command.name())).toEqual(path.slice(0, 1));
  const subcommands = loaded.flatMap((command) => command.commands.map((each) => each.name()));
  expect(
    subcommands.filter((name) => (path[0] === 'app' ? ['list', 'show'] : ['dns', 'config']).includes(name)),
  ).toEqual(path.slice(1));
});

it.each(['stauts', 'constructor', '--help'])('"covey %s" loads all commands', async (word) => {
  expect(await loadCommands([word])).toHaveLength(commandNames.length);
});
