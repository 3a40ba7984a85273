import { resolve } from 'node:path';
import { Command } from 'commander';
import type { SettingsReply__Output as SettingsReply } from '../../generated/covey/v1/SettingsReply.ts';
import { CoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { appOrDefault, OPTIONAL_APP_HELP } from '../names/optional-app.ts';
import { APP_HELP, collectRepeatedOption } from '../options.ts';
import { formatTable } from '../output.ts';
import { readSecretValue } from '../secrets/value.ts';
import { addSettingChangeFlags, runSettingsChange } from './change.ts';
import { parseAssignment, toRequestVariables } from './variable-arguments.ts';

const help = `
covey stores variables encrypted, and only an export has their values. They fill
\${NAME} in the compose file. SERVICE:NAME is passed directly to one service.
Each change deploys the app's running commit with the new values. It creates a
release, so \`covey rollback --code-only\` undoes it.

Examples:
  covey env set shop LOG_LEVEL=debug
  covey env list shop`;

const setHelp = `
Deploys the app's running commit with the new values. They take precedence over
the values in .env, also at each later \`covey up\`. For a name without a value,
covey prompts for the value or reads it from standard input, which keeps it out
of the shell's history.

NAME fills \${NAME} in the compose file. SERVICE:NAME is passed to that service,
even if the compose file does not mention the variable or has another value.

Examples:
  covey env set shop LOG_LEVEL=debug WORKERS=4
  covey env set shop web:TZ=Europe/Paris worker:TZ=Europe/Paris
  covey env set shop SMTP_PASSWORD
  covey env set shop --generate SESSION_KEY`;

const removeHelp = `
Deploys the app's running commit without these variables. The next \`covey up\`
sets a variable again if it is still in a local env file.

Examples:
  covey env remove shop LOG_LEVEL
  covey env remove shop web:TZ`;

const importHelp = `
Sets each variable of the file, as \`covey env set\` does, and deploys the app's
running commit with the new values. Other variables stay.

Example:
  covey env import shop production.env`;

export function envCommand(): Command {
  return new Command('env')
    .description("set, list and remove an app's variables")
    .addHelpText('after', help)
    .addCommand(setCommand())
    .addCommand(listCommand())
    .addCommand(importCommand())
    .addCommand(removeCommand());
}

function setCommand(): Command {
  const command = new Command('set')
    .description('create or change variables')
    .argument('<app>', APP_HELP)
    .argument('[variables...]', 'variables, each as [SERVICE:]NAME[=VALUE]')
    .option(
      '--generate <name>',
      'set a variable to a random value, unless it has one (repeatable)',
      collectRepeatedOption,
    );
  return addSettingChangeFlags(command)
    .addHelpText('after', setHelp)
    .action(async (app: string, texts: string[], { generate = [] }: { generate?: string[] }) => {
      if (texts.length + generate.length === 0)
        command.error('error: specify NAME=VALUE, NAME or `--generate NAME`');
      const assignments = texts.map(parseAssignment);
      if (!process.stdin.isTTY && assignments.filter(({ value }) => value === undefined).length > 1)
        throw new CoveyError('invalid', 'Standard input can provide the value of only one variable.', {
          hint: 'Write the others as NAME=VALUE, or use `covey env import APP FILE`.',
        });
      await runSettingsChange(command, app, async (_, { signal }) => {
        const variables: { name: string; value: string }[] = [];
        for (const { name, value } of assignments)
          variables.push({ name, value: value ?? (await readValue(name, signal)) });
        return { variables: { set: toRequestVariables(variables), generate } };
      });
    });
}

async function readValue(name: string, signal: AbortSignal): Promise<string> {
  const hint = `Type the value at the prompt, pipe it in, or write ${name}=VALUE.`;
  return (await readSecretValue(`Value of ${name}: `, { trim: true, hint }, signal)).toString();
}

function removeCommand(): Command {
  return addSettingChangeFlags(new Command('remove'))
    .description('remove variables')
    .argument('<app>', APP_HELP)
    .argument('<names...>', 'variables, each as [SERVICE:]NAME')
    .addHelpText('after', removeHelp)
    .action(async (app: string, unset: string[], _: object, command: Command) => {
      await runSettingsChange(command, app, () => ({ variables: { unset } }));
    });
}

function listCommand(): Command {
  return new Command('list')
    .description("list an app's variables, without their values")
    .argument('[app]', OPTIONAL_APP_HELP)
    .addHelpText('after', '\nExample:\n  covey env list shop')
    .action(async (typed: string | undefined, _: object, command: Command) => {
      const app = await appOrDefault(typed, command);
      await callAndPrint(command, clusterMethods.Settings, { app }, variableListText);
    });
}

function variableListText({ app, variables }: SettingsReply): string {
  const rows = [...Map.groupBy(variables, ({ name }) => name)]
    .map(([name, all]) => [name, all.map(({ file }) => file || 'set by name').join(', ')])
    .toSorted(([one = ''], [other = '']) => one.localeCompare(other));
  return formatTable(['VARIABLE', 'FROM'], rows, `${app} has no variables.`);
}

function importCommand(): Command {
  return addSettingChangeFlags(new Command('import'))
    .description('set the variables of an env file')
    .argument('<app>', APP_HELP)
    .argument('<file>', 'file in the format of .env')
    .addHelpText('after', importHelp)
    .action(async (app: string, file: string, _: object, command: Command) => {
      const { readVariablesOfFile } = await import('./local-variables.ts');
      await runSettingsChange(command, app, async (_stored, { signal }) => {
        const variables = await readVariablesOfFile(resolve(file), signal);
        if (variables.length > 0) return { variables: { set: toRequestVariables(variables) } };
        throw new CoveyError('invalid', `${file} has no variables.`, {
          hint: 'Write each one as NAME=VALUE.',
        });
      });
    });
}
