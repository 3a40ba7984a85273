import { resolve } from 'node:path';
import { Command } from 'commander';
import { defaultDriver } from '../../config/schema.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { EXIT_CHECK_NOT_RUN, EXIT_PROBLEMS } from '../exit.ts';
import { isJson } from '../options.ts';
import { print, printError, printJson } from '../output.ts';
import { interruptible } from '../session.ts';
import { addCheckAsOptions, findLimitWithoutRole } from './check-as-options.ts';
import type { CheckOptions } from './check-directory.ts';

const help = `
Validates the compose file, CADDYFILE, HAPROXY and the health checks. The
command requires \`docker compose\` 2.20 or later, but no Docker Engine.

With \`--as tenant\`, limits that you do not specify are not enforced.

Examples:
  covey check
  covey check . --repo ssh://git@git.example.com/shop.git --branch master
  covey check --as tenant --domain '*.agency.example' --memory 4G`;

export function checkCommand(): Command {
  const command = new Command('check')
    .description('validate an app locally, without contacting the cluster')
    .argument('[dir]', 'root directory of the repository', '.')
    .option('--repo <url>', 'also validate the app name for this repository URL; requires `--branch`')
    .option('--branch <name>', 'use this branch or tag for the app name; requires `--repo`')
    .option('--driver <name>', 'treat volumes with this driver as replicated', defaultDriver)
    .option('--show-caddyfile', 'print each CADDYFILE in Caddy 2 syntax');
  return addCheckAsOptions(command)
    .addHelpText('after', help)
    .action(async (dir: string, options: CheckOptions & { showCaddyfile?: boolean }, command: Command) => {
      if ((options.repo === undefined) !== (options.branch === undefined)) {
        command.error('error: `--repo` and `--branch` must be used together');
      }
      const limitWithoutRole = findLimitWithoutRole(options);
      if (limitWithoutRole !== undefined)
        command.error(`error: \`--${limitWithoutRole}\` requires \`--as tenant\``);
      const json = isJson(command);
      // Imported on demand: the app validator is as large as the rest of the CLI, and no other
      // command needs it.
      const { checkAppDirectory, checkResultText } = await import('./check-directory.ts');
      try {
        await interruptible(async (signal) => {
          const result = await checkAppDirectory(resolve(dir), options, signal);
          if (json) printJson(result);
          else print(checkResultText(result, options.showCaddyfile ?? false));
          if (result.problems.length > 0) process.exitCode = EXIT_PROBLEMS;
        });
      } catch (thrown) {
        const error = asCoveyError(thrown);
        if (error.code === 'cancelled') throw error;
        printError(error, json);
        process.exitCode = EXIT_CHECK_NOT_RUN;
      }
    });
}
