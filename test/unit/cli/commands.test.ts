import type { Command } from 'commander';
import { describe, expect, it } from 'vitest';
import { commandNames, loadCommands } from '../../../src/cli/commands.ts';
import { loadProgram, selectedCommand } from '../../../src/cli/program.ts';

const commands = await loadCommands();
const withSubcommands = (command: Command): Command[] => [command, ...command.commands];

function helpOf(command: Command): string {
  let help = '';
  command.configureOutput({ writeOut: (text) => (help += text) }).outputHelp();
  return help;
}

describe.each(commands.flatMap(withSubcommands).map((command) => [command.name(), command] as const))(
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

it('covey --help lists the daily commands first and the advanced commands last', async () => {
  const help = (await loadProgram()).helpInformation();
  const [, , first = '', ...sections] = help.split('\n\n');
  expect(first.match(/^(\S.*| {2}\S+)/gm)?.map((line) => line.trim())).toEqual([
    'Common commands:',
    ...['up', 'status', 'apps', 'logs', 'exec', 'domain', 'env', 'rollback', 'move', 'ui'],
  ]);
  expect(sections.slice(-2).map((section) => section.split('\n')[0])).toEqual([
    'Advanced commands:',
    'Options:',
  ]);
});

it('the help does not show the former names of commands and flags', async () => {
  const program = await loadProgram();
  for (const command of [program, ...program.commands])
    expect(helpOf(command)).not.toMatch(/\b(try|prove)\b|--longest/);
});

it.each([
  ['follow', '--try', '7d', { preview: '7d' }],
  ['backup-store', '--prove', '7d', { verify: '7d' }],
  ['drill', '--longest', '5s', { timeout: { text: '5s', ms: 5_000 } }],
])('covey %s accepts the former flag %s', async (name, flag, value, options) => {
  const [command] = await loadCommands([name]);
  command?.parseOptions([flag, value]);
  expect(command?.opts()).toMatchObject(options);
});

it('an invalid value for a former flag prints a usage error', async () => {
  const [command] = await loadCommands(['drill']);
  let printed = '';
  command?.exitOverride().configureOutput({ writeErr: (text) => (printed += text) });
  expect(() => command?.parseOptions(['--longest', '2d'])).toThrow();
  expect(printed).toContain("option '--longest <time>' argument '2d' is invalid");
});

it('each command is registered under its own name', () => {
  expect(commands.map((command) => command.name())).toEqual(commandNames);
});

it.each([
  ['status', 'status'],
  ['--json --peer node2 status', 'status'],
  ['--cluster status apps', 'apps'],
  ['exec shop -- covey --version', 'exec'],
  ['ca init --dir status', 'ca'],
  ['try shop cart', 'preview'],
  ['prove shop', 'verify'],
  ['help status', undefined],
  ['complete -- status', undefined],
  ['--help status', undefined],
  ['stauts', undefined],
  ['constructor', undefined],
])('"covey %s" selects the command %s', (line, name) => {
  expect(selectedCommand(line.split(' '), false)).toBe(name);
});
