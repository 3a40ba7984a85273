import { Command, Help, type HelpConfiguration } from 'commander';
import { version } from '../lib/version.ts';
import { commandNames, loadCommands } from './commands.ts';
import { exitHelp, exitStatusesByCommand } from './exit.ts';
import { addGlobalOptions } from './global-options.ts';
import { USAGE_HINT, writeError } from './output.ts';

const footer = `
Start with \`covey cluster init root@SERVER\`, then \`covey up\` in your project.
Run \`covey COMMAND --help\` for a command's subcommands, options and examples.
Run \`covey help options\` for global options such as --cluster and --json,
and \`covey help exit-status\` for the exit statuses.`;

/** Lists subcommands by name only. A command with subcommands has no options of its own to list. */
const helpLayout: HelpConfiguration = {
  subcommandTerm: (command) => command.name(),
  visibleCommands: (command) => new Help().visibleCommands(command).filter((each) => each.name() !== 'help'),
  formatHelp(command, helper) {
    if (command.commands.length > 0) helper.visibleOptions = () => [];
    return Help.prototype.formatHelp.call(helper, command, helper);
  },
};

/** Returns the words after `covey` that select a command. */
export const commandPath = (command: Command): string =>
  command.parent?.parent ? `${commandPath(command.parent)} ${command.name()}` : command.name();

export function withDescendants(command: Command): Command[] {
  return [command, ...command.commands.flatMap(withDescendants)];
}

/** Returns the program without commands. With `json`, the caller has to print usage errors. */
export function createProgram({ json = false } = {}): Command {
  return addGlobalOptions(new Command('covey'))
    .usage('[options] COMMAND')
    .description('Deploy Docker Compose apps to a small cluster of Linux servers.')
    .version(version, '--version', 'print the version')
    .configureHelp(helpLayout)
    .addHelpText('after', footer)
    .showHelpAfterError(USAGE_HINT)
    .configureOutput({ writeErr: json ? () => undefined : writeError })
    .exitOverride();
}

/**
 * Stores the global options in the program, and returns the other arguments.
 * @throws CommanderError after it has printed the version, or a usage error in a global option
 */
export function parseGlobalOptions(program: Command, args: readonly string[]): string[] {
  const { operands, unknown } = program.parseOptions([...args]);
  // Unless a flag precedes `--`, the parser has dropped it.
  const at = unknown.length > 0 ? -1 : operands.findIndex((word) => word.startsWith('-'));
  return at < 0 ? [...operands, ...unknown] : [...operands.slice(0, at), '--', ...operands.slice(at)];
}

/** Turns `covey help COMMAND` into `covey COMMAND --help`. */
export function resolveLine(typed: readonly string[]): readonly string[] {
  const [first, ...rest] = typed;
  return first === 'help' && commandNames.includes(rest[0] ?? '') ? [...rest, '--help'] : typed;
}

/** Adds the commands that a line needs. Without a line, the program gets all commands. */
export async function loadProgram(line: readonly string[] = [], program = createProgram()): Promise<Command> {
  for (const command of await loadCommands(line)) program.addCommand(command);
  if (!commandNames.includes(line[0] ?? '')) {
    program.addCommand((await import('./completion/complete.ts')).completeCommand(), { hidden: true });
    program.addCommand((await import('./help.ts')).helpCommand(program), { hidden: true });
  }
  for (const command of program.commands.flatMap(withDescendants)) {
    const exits = exitStatusesByCommand[commandPath(command)];
    if (exits) command.addHelpText('after', `\n${exitHelp(exits)}`);
    command.copyInheritedSettings(program);
  }
  return program;
}
