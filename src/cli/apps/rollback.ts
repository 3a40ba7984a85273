import { Command } from 'commander';
import type { Plan__Output as Plan } from '../../generated/covey/v1/Plan.ts';
import type { RollbackRequest } from '../../generated/covey/v1/RollbackRequest.ts';
import { CoveyError } from '../../lib/errors.ts';
import { hasReason } from '../../lib/warnings.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { type ConfirmationOptions, runOperationCommand } from '../operate.ts';
import { APP_HELP, openOption, PLAN_HELP, REQUEST_ID_HELP, WAIT_HELP, YES_HELP } from '../options.ts';
import { sanitizeLine } from '../output.ts';

const help = `
Stops the app, restores its replicated volumes to their state when the earlier
release was replaced, and starts that release with its original images.
update.sh does not run. Variables, domains and other settings roll back with the
code, and the plan lists each one that changes. Rules are not rolled back, and
whatever is closed now stays closed.

covey saves the current data as snapshots named VOLUME@TIME@+before-rollback.
To undo a rollback, run the command again. This does not undo a rollback with
\`--data-only\`.

Examples:
  covey rollback shop --plan
  covey rollback shop
  covey rollback shop --to 4f8d2c --code-only`;

/** Returns the confirmation question, which names the settings that change. */
export function rollbackQuestion(plan: Pick<Plan, 'warningDetails'> | undefined): string {
  const settings = (plan?.warningDetails ?? []).filter((warning) =>
    hasReason(warning, 'setting-rolled-back'),
  );
  if (settings.length === 0) return 'Roll back the app?';
  return `Roll back the app, which also changes ${sanitizeLine(settings.map(({ subject }) => subject).join(', '))}?`;
}

export function rollbackCommand(): Command {
  return new Command('rollback')
    .description("roll back an app's code and data to an earlier release")
    .argument('<app>', APP_HELP)
    .option(
      '--to <deploy>',
      'return to the release with this deploy ID or ID prefix (default: the previous release)',
    )
    .option('--code-only', 'roll back the code and keep the current data')
    .option('--data-only', 'roll back the data and keep the current code')
    .addOption(openOption())
    .option('--wait', WAIT_HELP)
    .option('--plan', PLAN_HELP)
    .option('--yes', YES_HELP)
    .option('--request-id <id>', `${REQUEST_ID_HELP}; has no effect with \`--data-only\``)
    .addHelpText('after', help)
    .action(async (app: string, options: RollbackRequest & ConfirmationOptions, command: Command) => {
      if (options.codeOnly && options.dataOnly)
        throw new CoveyError('invalid', '`--code-only` and `--data-only` cannot be used together.', {
          hint: 'Pass only one of them, or omit both to roll back the code and the data.',
        });
      const request = { ...options, app };
      await runOperationCommand(command, clusterMethods.Rollback, request, {
        ...options,
        question: rollbackQuestion,
        pinToPlan: ({ target, from }) => ({ to: target, from }),
      });
    });
}
