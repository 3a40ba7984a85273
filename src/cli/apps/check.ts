import { Command } from 'commander';
import { defaultDriver } from '../../config/schema.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { EXIT_CHECK_NOT_RUN, EXIT_PROBLEMS } from '../exit.ts';
import { isJson } from '../options.ts';
import { print, printError, printJson, printVerbatim, printWrapped } from '../output.ts';
import { interruptible } from '../session.ts';
import { addSettingsFlags, hasSettingsFlag } from '../up/flags.ts';
import { addCheckAsOptions, findLimitWithoutRole } from './check-as-options.ts';
import type { CheckOptions } from './check-directory.ts';

const help = `
Validates the compose file, CADDYFILE, HAPROXY and the health checks. The
command requires \`docker compose\` 2.20 or later, but no Docker Engine.

With \`--up\`, with any flag that \`covey up\` also has, or with settings under
\`x-covey\`, the result is that of a first \`covey up\`. Otherwise it is that of
\`covey app push\` and \`covey app deploy\`.

With \`--as tenant\`, limits that you do not specify are not enforced, and
\`--domain\` means \`--allow-domain\` unless you also pass \`--up\`.

Examples:
  covey check --domain shop.example.com
  covey check
  covey check . --repo ssh://git@git.example.com/shop.git --branch master
  covey check --as tenant --allow-domain '*.agency.example' --memory 4G`;

export function checkCommand(): Command {
  const command = new Command('check')
    .description('validate an app locally, without contacting the cluster')
    .argument('[dir]', 'directory of the project, or root of the repository (default: the current directory)')
    .option('--up', 'check the project for `covey up`');
  addSettingsFlags(command)
    .option('-y, --yes', 'accept the default answer to each question of `covey up`')
    .option('--repo <url>', 'also validate the app name for this repository URL; requires `--branch`')
    .option('--branch <name>', 'use this branch or tag for the app name; requires `--repo`')
    .option('--driver <name>', 'treat volumes with this driver as replicated', defaultDriver)
    .option('--custom-caddy', "accept the allowed plugins that covey's own Caddy does not include")
    .option('--show-caddyfile', 'print each CADDYFILE in Caddy 2 syntax');
  return addCheckAsOptions(command)
    .addHelpText('after', help)
    .action(
      async (
        dir: string | undefined,
        options: CheckOptions & { showCaddyfile?: boolean },
        command: Command,
      ) => {
        if ((options.repo === undefined) !== (options.branch === undefined)) {
          command.error('error: `--repo` and `--branch` must be used together');
        }
        const checked = withAllowedDomains(options);
        if (options.repo !== undefined && (options.up || hasSettingsFlag(checked)))
          command.error('error: `--repo` cannot be used with the flags of `covey up`; use `--name`');
        const limitWithoutRole = findLimitWithoutRole(options);
        if (limitWithoutRole !== undefined)
          command.error(`error: \`--${limitWithoutRole}\` requires \`--as tenant\``);
        const json = isJson(command);
        // Imported on demand: the app validator is as large as the rest of the CLI, and no other
        // command needs it.
        const { checkAppDirectory } = await import('./check-directory.ts');
        const { checkResultText, upAdviceText } = await import('./check-text.ts');
        try {
          await interruptible(async (signal) => {
            const { isOrdinary, ...result } = await checkAppDirectory(dir, checked, signal);
            if (json) printJson(result);
            // A line break would change the meaning of a Caddyfile.
            else if (options.showCaddyfile) print(checkResultText(result, true));
            else printWrapped(checkResultText(result, false));
            if (!json && !options.as && !options.repo && isOrdinary)
              printVerbatim(`\n${upAdviceText(result.dir, process.cwd())}`);
            if (result.problems.length > 0) process.exitCode = EXIT_PROBLEMS;
          });
        } catch (thrown) {
          const error = asCoveyError(thrown);
          if (error.code === 'cancelled') throw error;
          printError(error, json);
          process.exitCode = EXIT_CHECK_NOT_RUN;
        }
      },
    );
}

/** Keeps the released meaning of `--as tenant --domain`, which is `--allow-domain`. */
function withAllowedDomains(options: CheckOptions): CheckOptions {
  const { domain, ...others } = options;
  if (!options.as || options.up || domain === undefined) return options;
  return { ...others, allowDomain: [...(options.allowDomain ?? []), ...domain] };
}
