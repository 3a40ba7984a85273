import type { Command } from 'commander';
import { expect, it } from 'vitest';
import { loadCommands } from '../../../../src/cli/commands.ts';
import { appParameters } from '../../../integration/cli/short-name-cases.ts';

/** Returns "COMMAND PARAMETER" for each parameter whose placeholder or description names an app. */
function appParametersOf(command: Command, path = command.name()): string[] {
  const parameters = [
    ...command.registeredArguments
      .filter(
        (argument) => /^apps?$/.test(argument.name()) || /^app |name of the app/.test(argument.description),
      )
      .map((argument) => argument.name()),
    ...command.options.filter(({ flags }) => /[<[]apps?\b/.test(flags)).map(({ long }) => long),
  ];
  return [
    ...parameters.map((parameter) => `${path} ${parameter}`),
    ...command.commands.flatMap((subcommand) => appParametersOf(subcommand, `${path} ${subcommand.name()}`)),
  ];
}

it('every argument and option that names an app has a case in short-name-cases.ts', async () => {
  const parameters = (await loadCommands()).flatMap((command) => appParametersOf(command));
  expect(Object.keys(appParameters).toSorted()).toEqual(parameters.toSorted());
});
