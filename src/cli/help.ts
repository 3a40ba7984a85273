import { Command } from 'commander';
import { cliVariables } from '../config/cli-environment.ts';
import { exitHelp } from './exit.ts';
import { print } from './output.ts';

const SHORT_NAMES_NOTE = `You can refer to the app shop_master.ddb14 as shop or shop_master, if that name
matches only one app.`;

/** `covey help` and its topics. `covey help COMMAND` is run as `covey COMMAND --help`. */
export function helpCommand(program: Command): Command {
  return new Command('help')
    .description('print the help of a command, or a topic')
    .argument('[topic]', 'a command, `options` or `exit-status`')
    .action((topic: string | undefined) => {
      if (topic === undefined) program.outputHelp();
      else if (topic === 'options') print(optionsHelp(program));
      else if (topic === 'exit-status') print(exitHelp());
      else program.error(`error: unknown command or help topic '${topic}'`);
    });
}

function optionsHelp(program: Command): string {
  const help = program.createHelp();
  const width = help.longestOptionTermLength(program, help);
  const item = (term: string, text: string): string => help.formatItem(term, width, text, help);
  return [
    'Global options, before or after the command:',
    ...help.visibleOptions(program).map(({ flags, description }) => item(flags, description)),
    '\nEnvironment:',
    ...Object.entries(cliVariables).map(([name, { meaning }]) => item(name, meaning)),
    `\n${SHORT_NAMES_NOTE}`,
  ].join('\n');
}
