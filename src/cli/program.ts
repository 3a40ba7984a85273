import { Command, Help, type HelpConfiguration } from 'commander';
import { version } from '../lib/version.ts';
import { CLI_GROUP, commandNames, findCommandName, loadCommands } from './commands.ts';
import { exitHelp, exitStatusesByCommand } from './exit.ts';
import { addGlobalOptions } from './global-options.ts';
import { USAGE_HINT, writeError } from './output.ts';
import { suggestForConnection } from './suggestions.ts';

const footer = `
Run \`covey COMMAND --help\` for the arguments and options of a command.

You can refer to the app shop_master.ddb14 as shop or shop_master, if that name
matches only one app.

Examples:
  covey up --domain shop.example.com
  covey logs shop --follow

${exitHelp()}`;

/** Omits the former names of commands, and lists subcommands before options. */
const helpLayout: HelpConfiguration = {
  subcommandTerm: (command) => command.name(),
  commandUsage: (command) => `${commandPath(command)} ${command.usage()}`,
  formatHelp(command, helper) {
    const text = Help.prototype.formatHelp.call(helper, command, helper);
    if (command.commands.length === 0) return text;
    const sections = text.trimEnd().split('\n\n');
    const options = sections.filter((section) => section.startsWith('Options:'));
    const others = sections.filter((section) => !options.includes(section));
    return `${[...others, ...options].join('\n\n')}\n`;
  },
};

const commandPath = (command: Command): string =>
  command.parent ? `${commandPath(command.parent)} ${command.name()}` : command.name();

interface ProgramOptions {
  /** The parser prints no usage errors, so that the caller can print them as JSON. */
  json?: boolean;
  /** The only command to load. */
  only?: string | undefined;
}

/** Returns the program with one command or with all; docs/reference/cli.md is generated from it. */
export async function loadProgram({ json = false, only }: ProgramOptions = {}): Promise<Command> {
  const program = rootCommand(json);
  for (const subcommand of await loadCommands(only === undefined ? commandNames : [only])) {
    const exits = exitStatusesByCommand[subcommand.name()];
    if (exits) subcommand.addHelpText('after', `\n${exitHelp(exits)}`);
    program.addCommand(subcommand);
  }
  if (only === undefined) {
    const { completeCommand } = await import('./completion/complete.ts');
    program.addCommand(completeCommand(), { hidden: true });
  }
  for (const command of withDescendants(program)) command.copyInheritedSettings(program);
  // Added last. Otherwise commands with subcommands would inherit the heading of `help`.
  return program.commandsGroup(CLI_GROUP).helpCommand(true);
}

/**
 * Returns the name of the command that the arguments run, without loading any command. Returns
 * undefined if they name none: help, completion and suggestions for a typo need all commands.
 * @throws CommanderError after it has printed the version, or a usage error in a global option
 */
export function selectedCommand(args: readonly string[], json: boolean): string | undefined {
  const [first = ''] = rootCommand(json).parseOptions([...args]).operands;
  return findCommandName(first);
}

function rootCommand(json: boolean): Command {
  return addGlobalOptions(new Command('covey'))
    .description('Deploy Docker Compose apps to a small cluster of Linux servers.')
    .version(version, '--version', 'print the version')
    .configureHelp(helpLayout)
    .addHelpText('after', footer)
    .hook('preAction', (program) => suggestForConnection(program.opts()))
    .showHelpAfterError(USAGE_HINT)
    .configureOutput({ writeErr: json ? () => undefined : writeError })
    .exitOverride();
}

function withDescendants(command: Command): Command[] {
  return [command, ...command.commands.flatMap(withDescendants)];
}
