import { translateLine } from '../../../src/cli/old-spellings.ts';
import {
  commandPath,
  createProgram,
  loadProgram,
  parseGlobalOptions,
  withDescendants,
} from '../../../src/cli/program.ts';

interface ParsedLine {
  /** The command whose handler would run. */
  path: string;
  args: string[];
  options: Record<string, unknown>;
  /** The keys of the options that the line has set. */
  typedOptions: string[];
}

/**
 * Parses the arguments of `covey` as the CLI does in a cluster without apps, but runs no handler.
 * @throws CommanderError for a usage error, and after the help
 */
export async function parseLine(args: readonly string[]): Promise<ParsedLine> {
  const program = createProgram().configureOutput({ writeOut: () => undefined, writeErr: () => undefined });
  const { line } = translateLine(parseGlobalOptions(program, args));
  await loadProgram(line, program);
  let parsed: ParsedLine | undefined;
  for (const command of withDescendants(program).filter(({ commands }) => commands.length === 0)) {
    // Commander cannot remove a hook, and those of the SSH commands change the state of the process.
    Reflect.set(command, '_lifeCycleHooks', {});
    command.action(() => {
      const options = command.opts();
      const typedOptions = Object.keys(options).filter((key) => command.getOptionValueSource(key) === 'cli');
      parsed = { path: commandPath(command), args: command.args, options, typedOptions };
    });
  }
  program.parse(line, { from: 'user' });
  if (parsed === undefined) throw new Error(`covey ${args.join(' ')} ran no command`);
  return parsed;
}
