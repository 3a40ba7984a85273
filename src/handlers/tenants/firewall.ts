import { isTenantNetwork } from '../../access/people.ts';
import { additionalNodes } from '../../app/definition/balanced.ts';
import type { NamedRecord } from '../../app/record.ts';
import type { Engine } from '../../docker/engine.ts';
import { isOfflineProxyNetwork } from '../../docker/preview/offline.ts';
import { type Check, type Finding, okFinding, warningFinding } from '../../lib/check.ts';
import { runCommand } from '../../lib/command.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { singleLine } from '../../lib/output-block.ts';

/** Rules that together keep tenants away from one kind of destination. */
interface Barrier {
  destination: string;
  table: 'filter' | 'mangle';
  chain: 'INPUT' | 'FORWARD';
  /** Matches the arguments of a rule that blocks the destination, as `iptables-save` prints them. */
  match: RegExp;
  /** Each is inserted above the previous one. */
  rules: readonly string[];
}

const NODE_PORTS: Barrier = {
  destination: "the node's own ports",
  table: 'filter',
  chain: 'INPUT',
  match: /^(-m (conntrack --ctstate|state --state) \S*NEW\S*)?$/,
  rules: ['-m conntrack --ctstate NEW -j REJECT', '-p tcp -m multiport --dports 80,443 -j ACCEPT'],
};

/**
 * The forwarding rules are in the table `mangle`: Docker's nftables backend has no chain
 * `DOCKER-USER`, and its iptables backend puts its own rules first in the table `filter`.
 */
const forwardingBarrier = (destination: string, selector: string, match: RegExp): Barrier => ({
  destination,
  table: 'mangle',
  chain: 'FORWARD',
  match,
  rules: [`${selector} -j DROP`],
});

const BARRIERS: readonly Barrier[] = [
  NODE_PORTS,
  forwardingBarrier("the cloud's metadata service", '-d 169.254.0.0/16', /^-d 169\.254\.0\.0\/16$/),
  // Docker isolates its networks too, but deletes and reinserts that rule when it creates a network.
  forwardingBarrier('other tenants', '-o cvt-+ -m physdev ! --physdev-is-bridged', /^-o cvt-\+ -m physdev !/),
  // A host whose uplink is named `br-…` needs the rule for a single bridge instead.
  forwardingBarrier('other apps', '-o br-+', /^-o br-\S+$/),
  forwardingBarrier("Docker's default bridge", '-o docker0', /^-o docker0$/),
];

const commandsOf = ({ table, chain, rules }: Barrier): string[] =>
  rules.map((rule) => `iptables ${table === 'filter' ? '' : `-t ${table} `}-I ${chain} -i cvt-+ ${rule}`);

/** The commands that block all these destinations for tenants, but not the sites. */
export const TENANT_FIREWALL_RULES: readonly string[] = BARRIERS.flatMap(commandsOf);

const hintFor = (node: string, barriers: readonly Barrier[]): string =>
  `As root on ${node}, run \`${barriers.flatMap(commandsOf).join(' && ')}\`. To apply the rules at each boot, see docs/guides/tenants.md, "Firewall rules".`;

/** Returns the output of `iptables-save` for both backends, because the host may use either. */
export async function readFirewallRules(signal: AbortSignal): Promise<string> {
  // The first one fails on a kernel without nftables, which then has no such rules.
  const outputs = ['iptables-nft-save', 'iptables-legacy-save'].map((program) =>
    runCommand(program, [], { signal, accept: [0, 1] }),
  );
  return (await Promise.all(outputs)).map(({ stdout }) => stdout).join('\n');
}

function hasBarrier(savedRules: string, { table, chain, match }: Barrier): boolean {
  const tables = savedRules.split(/^\*/m).filter((each) => each.startsWith(`${table}\n`));
  return tables
    .flatMap((each) => each.split('\n'))
    .some((line) => {
      const rule = line.replace(/ -m comment --comment ("(\\.|[^"])*"|\S+)/, '');
      const [, ownChain, before, after] = /^-A (\S+)(.*) -i cvt-\+(.*) -j (?:DROP|REJECT)\b/.exec(rule) ?? [];
      return ownChain === chain && match.test(`${before}${after}`.trim());
    });
}

/** Checks the host's firewall, which the operator has to configure, on the nodes of tenants' apps. */
export function tenantFirewallCheck(deps: {
  node: string;
  apps: () => readonly NamedRecord[];
  readRules: typeof readFirewallRules;
  engine: Pick<Engine, 'gateway' | 'container' | 'exec'>;
  /** The name of Caddy's container. */
  caddy: string;
  /** The port on which this peer listens. */
  port: number;
}): Check {
  const { node, apps, readRules, engine, caddy, port } = deps;

  /** The slave is included, because a failover or a backup verification runs the app there. */
  const hasTenantApp = () =>
    apps().some(
      ({ record }) =>
        record.owner && [record.master, record.slave, ...additionalNodes(record)].includes(node),
    );

  /**
   * Detects a rule that an earlier one overrides. Caddy's container is on the tenant networks, so
   * the tenants' containers can reach whatever it reaches there.
   */
  async function isPeerReachable(signal: AbortSignal): Promise<boolean> {
    const { state, aliases = {} } = (await engine.container(caddy, { signal })) ?? {};
    const isOnline = (name: string) => isTenantNetwork(name) && !isOfflineProxyNetwork(name);
    const network = state === 'running' && Object.keys(aliases).find(isOnline);
    const gateway = network && (await engine.gateway(network, { signal }));
    if (!gateway) return false;
    const { exitCode } = await engine.exec(caddy, ['nc', '-z', '-w', '2', gateway, `${port}`], { signal });
    return exitCode === 0;
  }

  async function run(signal: AbortSignal): Promise<Finding> {
    if (!hasTenantApp()) return okFinding('no tenant has an app on this node');
    let savedRules: string;
    try {
      savedRules = await readRules(signal);
    } catch (thrown) {
      signal.throwIfAborted();
      const found = `cannot read the firewall rules for tenants: ${singleLine(asCoveyError(thrown).message)}`;
      return warningFinding(found, hintFor(node, BARRIERS));
    }
    const isOverridden = hasBarrier(savedRules, NODE_PORTS) && (await isPeerReachable(signal));
    const missing = BARRIERS.filter(
      (barrier) => !hasBarrier(savedRules, barrier) || (barrier === NODE_PORTS && isOverridden),
    );
    if (missing.length === 0) return okFinding('the firewall rules for tenants are in place');
    const destinations = missing.map(({ destination }) => destination).join(', ');
    return warningFinding(
      `firewall rules for tenants are missing, so nothing reliably keeps their containers from ${destinations}`,
      hintFor(node, missing),
    );
  }

  return { name: 'ports for tenants', hint: 'Check that Docker is running.', run };
}
