import { isIP } from 'node:net';
import type { Command } from 'commander';
import { CoveyError } from '../../../lib/errors.ts';
import { isJson } from '../../options.ts';
import { print, printJson, sanitizeText } from '../../output.ts';
import { interruptible } from '../../session.ts';
import { listClusterMembers, openClusterClient } from '../cluster-client.ts';
import { inspectNode } from '../inventory.ts';
import { onAllMachines } from '../parallel.ts';
import { createSshMachine, type SshMachine } from '../ssh.ts';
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
  const members = await listClusterMembers(client, signal);
  const hint = 'To skip a node or to use other SSH destinations, list the machines in the command.';
  return onAllMachines(members, async (node) => (await inspectNode(client, node, hint, signal)).machine);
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

const MAX_EXCEPTIONS = 100;

/**
 * Converts a value of `--allow` to an entry of node/firewall, such as `tcp 9100` or
 * `from 10.0.0.0/8`. Errors: `invalid`.
 */
export function parseFirewallException(text: string): string {
  const entry = parsePorts(text) ?? parseNetwork(text);
  if (entry !== undefined) return entry;
  throw new CoveyError('invalid', `${JSON.stringify(text)} is not a valid port, address or network.`, {
    hint: 'Use ports from 1 to 65535, as in `9100` or `60000-61000/udp`, an IP address, or the first address of a network with its prefix length, as in `10.1.0.0/16`.',
  });
}

/** Returns the exceptions after a change. Errors: `invalid` if there are too many. */
export function changeFirewallExceptions(
  current: readonly string[],
  added: readonly string[],
  removed: readonly string[],
): string[] {
  const entries = [...new Set([...current, ...added])].filter((entry) => !removed.includes(entry));
  if (entries.length <= MAX_EXCEPTIONS) return entries;
  throw new CoveyError('invalid', `A node can have at most ${MAX_EXCEPTIONS} firewall exceptions.`, {
    hint: 'Use port ranges and networks, or remove exceptions with `--disallow`.',
  });
}

function parsePorts(text: string): string | undefined {
  const [, first, last = first, protocol = 'tcp'] =
    /^([1-9]\d*)(?:-([1-9]\d*))?(?:\/(tcp|udp))?$/.exec(text) ?? [];
  if (first === undefined || Number(first) > Number(last) || Number(last) > 65_535) return undefined;
  return `${protocol} ${first === last ? first : `${first}-${last}`}`;
}

/** Returns the form in which ufw stores a network, so that node/firewall recognizes its own rule. */
function parseNetwork(text: string): string | undefined {
  const [, given = '', prefix] = /^([\d.]+|[\da-f:]+)(?:\/([1-9]\d{0,2}))?$/i.exec(text) ?? [];
  if (isIP(given) === 0) return undefined;
  const address = isIP(given) === 4 ? given : new URL(`http://[${given}]`).hostname.slice(1, -1);
  const bits = addressBits(address);
  const length = Number(prefix ?? bits.length);
  if (length > bits.length || bits.includes('1', length) || !bits.includes('1')) return undefined;
  return `from ${address}${length === bits.length ? '' : `/${length}`}`;
}

function addressBits(address: string): string {
  const toBits = (part: string, radix: number, width: number) =>
    (part.match(/\w+/g) ?? [])
      .map((group) => Number.parseInt(group, radix).toString(2).padStart(width, '0'))
      .join('');
  if (isIP(address) === 4) return toBits(address, 10, 8);
  const [head = '', tail = ''] = address.split('::').map((part) => toBits(part, 16, 16));
  return head.padEnd(128 - tail.length, '0') + tail;
}
