import { Command } from 'commander';
import { CoveyError } from '../../../lib/errors.ts';
import { collectRepeatedOption, isJson, PLAN_HELP, parsePositiveIntegerOption } from '../../options.ts';
import { interruptible } from '../../session.ts';
import type { RollingOptions } from './rolling.ts';

const procedure = `
For each node, covey removes it from DNS, moves its apps at their running
commits, does the work, waits until the node is healthy and the replicas are
current, and moves the apps back. The command stops at the first fault. Run it
again to resume.`;

function rollingCommand(name: string, description: string): Command {
  return new Command(name)
    .description(description)
    .option('--plan', PLAN_HELP)
    .option(
      '--allow-downtime',
      'continue even if an app cannot move, or if Consul has fewer than three voters',
    )
    .option(
      '--ssh <destination>',
      'use and save this SSH destination for the node that it leads to (repeatable)',
      collectRepeatedOption,
    )
    .option(
      '--timeout <seconds>',
      'limit each wait for a node or for the cluster',
      parsePositiveIntegerOption,
      900,
    );
}

const upgradeHelp = `${procedure}

With a machine, the command upgrades only that node. It then moves no apps and
does not need a healthy cluster.

Examples:
  covey cluster upgrade --plan
  covey cluster upgrade
  covey cluster upgrade root@server2`;

export function upgradeCommand(): Command {
  return rollingCommand('upgrade', 'upgrade all nodes in turn to the version of this CLI')
    .argument('[machine]', 'SSH destination of a single node, such as root@server1')
    .addHelpText('after', upgradeHelp)
    .action(async (target: string | undefined, _: object, command: Command) => {
      const options = command.optsWithGlobals<RollingOptions>();
      if (target === undefined) {
        const [{ runRolling }, { upgradeJob }] = await Promise.all([
          import('./rolling.ts'),
          import('./upgrade.ts'),
        ]);
        return await interruptible(async (signal) =>
          runRolling(await upgradeJob(), options, command, signal),
        );
      }
      // `--ssh A B` would otherwise upgrade B without moving its apps.
      if (options.ssh !== undefined)
        throw new CoveyError('invalid', '`--ssh` cannot be used with a single machine.', {
          hint: 'Repeat `--ssh` before each destination.',
        });
      const { setUpNodes } = await import('../set-up.ts');
      await interruptible((signal) =>
        setUpNodes('upgrade', [target], { ...options, json: isJson(command) }, signal),
      );
    });
}

export function rebootCommand(): Command {
  return rollingCommand('reboot', 'reboot all nodes in turn')
    .option('--update', "install the operating system's updates before each reboot")
    .addHelpText(
      'after',
      `${procedure}\n\nExamples:\n  covey cluster reboot --plan\n  covey cluster reboot --update`,
    )
    .action(async (options: RollingOptions & { update?: boolean }, command: Command) => {
      const [{ runRolling }, { rebootJob }] = await Promise.all([
        import('./rolling.ts'),
        import('./reboot.ts'),
      ]);
      await interruptible((signal) =>
        runRolling(rebootJob(options.update === true), options, command, signal),
      );
    });
}

const handOverHelp = `
A node runs this command when it shuts down. The apps keep their running commits
and lose no writes. An app with unreplicated data is not moved.

Example:
  covey cluster hand-over node1`;

export function handOverCommand(): Command {
  return new Command('hand-over')
    .description("move a node's apps with automatic failover to their replicas")
    .argument('<node>', 'node that is about to shut down')
    .option(
      '--timeout <seconds>',
      'cancel the remaining moves after this time',
      parsePositiveIntegerOption,
      120,
    )
    .addHelpText('after', handOverHelp)
    .action(async (node: string, { timeout }: { timeout: number }, command: Command) => {
      const { handOver } = await import('./hand-over.ts');
      await interruptible((signal) => handOver(node, timeout * 1000, command, signal));
    });
}
