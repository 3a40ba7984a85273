import type { Command } from 'commander';
import type { NodesReply__Output as NodesReply } from '../../../generated/covey/v1/NodesReply.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { isJson } from '../../options.ts';
import { print, printJson, sanitizeText } from '../../output.ts';
import { interruptible } from '../../session.ts';
import { openClusterClient } from '../cluster-client.ts';
import { inspectNode } from '../inventory.ts';
import { onAllMachines } from '../parallel.ts';
import { createSshMachine, type SshMachine } from '../ssh.ts';
import { changeFirewallExceptions, parseFirewallException } from './exceptions.ts';
import {
  applyFirewall,
  type FirewallPlan,
  planFirewall,
  readInstalledFirewall,
  removeFirewall,
} from './host.ts';

export interface FirewallOptions {
  apply?: boolean;
  remove?: boolean;
  force?: boolean;
  allow?: string[];
  disallow?: string[];
  format?: string;
}

interface PlannedFirewall {
  machine: SshMachine;
  installed: boolean;
  exceptions: string[];
  plan: FirewallPlan;
}

interface FirewallRun {
  force: boolean;
  signal: AbortSignal;
  report(machine: SshMachine, fields: object, text: string): void;
}

/** Inspects all machines first, then changes them one at a time and stops at the first failure. */
export async function runFirewallCommand(
  targets: readonly string[],
  { apply, remove, force = false, allow = [], disallow = [], format }: FirewallOptions,
  command: Command,
): Promise<void> {
  const [added, removed] = [allow.map(parseFirewallException), disallow.map(parseFirewallException)];
  const report: FirewallRun['report'] = ({ target }, fields, text) =>
    isJson(command) ? printJson({ machine: target, ...fields }) : print(sanitizeText(text));
  await interruptible(async (signal) => {
    const machines =
      targets.length > 0
        ? targets.map((target) => createSshMachine(target))
        : await allNodeMachines(command, signal);
    if (remove) return await removeFromAll(machines, { force, signal, report });
    const planned = await Promise.all(
      machines.map(async (machine): Promise<PlannedFirewall> => {
        const current = await readInstalledFirewall(machine, signal);
        const exceptions = changeFirewallExceptions(current?.exceptions ?? [], added, removed);
        const plan = await planFirewall(machine, { exceptions, format }, signal);
        return { machine, installed: current !== undefined, exceptions, plan };
      }),
    );
    if (apply) return await applyToAll(planned, { force, signal, report });
    for (const each of planned)
      report(each.machine, { installed: each.installed, ...each.plan }, formatPlan(each));
  });
}

async function allNodeMachines(command: Command, signal: AbortSignal): Promise<SshMachine[]> {
  const client = await openClusterClient(command);
  const { nodes } = await client.call<NodesReply>('Nodes', {}, signal);
  const hint = 'To skip a node or to use other SSH destinations, list the machines in the command.';
  return onAllMachines(
    nodes.filter(({ state }) => state !== 'left'),
    async (node) => (await inspectNode(client, node, hint, signal)).machine,
  );
}

/** Everything but the rules is a comment, so that the output for one node is a valid script. */
function formatPlan({ machine, installed, plan }: PlannedFirewall): string {
  const comments = [
    `${machine.target}: rules for ${plan.backend}. covey's firewall is ${installed ? 'installed' : 'not installed'}. Nothing was changed.`,
    ...plan.closes.map((port) => `The rules would close ${port}.`),
    ...plan.problems,
  ];
  return [...comments.map((line) => `# ${line}`), plan.rules].join('\n');
}

async function applyToAll(
  planned: readonly PlannedFirewall[],
  { force, signal, report }: FirewallRun,
): Promise<void> {
  const list = (key: 'problems' | 'closes') =>
    planned
      .flatMap(({ machine, plan }) => plan[key].map((text) => `${machine.target}: ${text}`))
      .join('\n  ');
  if (list('problems') !== '')
    throw new CoveyError('refused', `Cannot apply the firewall:\n  ${list('problems')}`, {
      hint: 'Nothing was changed. Fix these problems, then run the command again.',
    });
  if (list('closes') !== '' && !force)
    throw new CoveyError('refused', `The firewall would close ports that are in use:\n  ${list('closes')}`, {
      hint: 'Nothing was changed. Keep a port open with `--allow PORT/PROTOCOL`, or pass `--force` if only nodes and containers need these ports.',
    });
  for (const { machine, exceptions, plan } of planned) {
    await applyFirewall(machine, exceptions, signal);
    const text = `${machine.target}: applied the rules with ${plan.backend}. A new SSH connection works.`;
    report(machine, { installed: true, ...plan }, text);
  }
}

async function removeFromAll(
  machines: readonly SshMachine[],
  { force, signal, report }: FirewallRun,
): Promise<void> {
  const installed = await Promise.all(machines.map((machine) => readInstalledFirewall(machine, signal)));
  const withUfw = machines.filter((_, index) => installed[index]?.usesUfw).map(({ target }) => target);
  if (withUfw.length > 0 && !force)
    throw new CoveyError(
      'refused',
      `Without covey's rules, ufw would block the sites and the other nodes on ${withUfw.join(', ')}.`,
      { hint: 'Nothing was changed. Add your own rules or run `ufw disable` there, then pass `--force`.' },
    );
  for (const machine of machines) {
    await removeFirewall(machine, signal);
    report(machine, { installed: false }, `${machine.target}: removed covey's firewall rules.`);
  }
}
