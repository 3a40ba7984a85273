// Joins the lab's machines with a mesh VPN: one public server, and servers at home that accept no
// connection from the internet. A machine's lab address becomes its address in the VPN. The host has
// an address in both networks, so it acts as the operator in one, and as a client in the other.
import { containerStatus, execIn, mustExec } from './containers.ts';
import { conditionArguments, readScript } from './degrade.ts';
import { docker, inspect } from './docker.ts';
import * as lab from './lab.ts';
import { capture, until } from './run.ts';
import { label, names } from './settings.ts';

export const VPN_MTU = 1280;
/** The round trip between the public server and a server at home. Those at home have no delay. */
export const VPN_ROUND_TRIP_MS = 40;

/** The Docker network that stands for the internet. It cannot reach the lab's own network. */
export const INTERNET = 'covey-lab-internet';
/** A range for documentation (RFC 5737), which covey treats as public. */
const INTERNET_PREFIX = '203.0.113';
const TUNNEL_PORT = '51820';
/** After this time, a machine leaves the VPN even if its test has died. */
const LIFETIME_MS = 30 * 60_000;
const START_TIMEOUT_MS = 30_000;

/** The host's address on the internet. */
export const CLIENT_ADDRESS = `${INTERNET_PREFIX}.1`;

/** A free address on the internet, for an ACME server. */
export const CA_ADDRESS = `${INTERNET_PREFIX}.6`;

/** Returns a machine's address on the internet. At home, this stands for the address of the router. */
export const internetAddressOf = (node: string): string =>
  `${INTERNET_PREFIX}.${10 + Number(node.replace('node', ''))}`;

const tunnelOf = (node: string): string => `covey-lab-vpn-${node}`;

export interface Vpn {
  /** Connects all machines. The public server accepts clients on ports 80 and 443. */
  start(): Promise<void>;
  /** Drops or passes all packets between the public server and the servers at home. */
  setInterrupted(isInterrupted: boolean): Promise<void>;
  /** Boots a machine after `lab.kill`, and connects it again. */
  powerOn(node: string): Promise<void>;
  /** Restores the lab's network from any state, and boots the machines that are off. */
  remove(): Promise<void>;
}

export function createVpn(publicNode: string, homeNodes: readonly string[]): Vpn {
  const nodes = [publicNode, ...homeNodes];

  async function join(node: string): Promise<void> {
    await docker(['network', 'connect', '--ip', internetAddressOf(node), INTERNET, names.machine(node)]);
    const peers: string[] = [];
    for (const peer of nodes.filter((each) => each !== node)) {
      const delayMs = [node, peer].includes(publicNode) ? VPN_ROUND_TRIP_MS / 2 : 0;
      peers.push(`${await lab.address(peer)}=${internetAddressOf(peer)}=${delayMs}`);
    }
    const publicPorts = node === publicNode ? '80 443' : '';
    const args = [await readScript('tunnel.pl'), `${VPN_MTU}`, TUNNEL_PORT, publicPorts, ...peers];
    const condition = await conditionArguments(node, LIFETIME_MS, 'tunnel', args);
    await docker(['run', '--detach', '--name', tunnelOf(node), ...condition]);
    let log = '';
    await until(
      async () => {
        const { stdout, stderr } = await capture(['docker', 'logs', tunnelOf(node)]);
        log = stdout + stderr;
        return log.trim() === 'ready' || undefined;
      },
      { timeout: START_TIMEOUT_MS, describe: () => `The tunnel of ${node} has not started: ${log}` },
    );
  }

  async function leave(node: string): Promise<void> {
    if ((await containerStatus(tunnelOf(node))) !== undefined) {
      await docker(['stop', tunnelOf(node)]);
      await docker(['rm', tunnelOf(node)]);
    }
    const networks = await inspect('container', names.machine(node), '{{json .NetworkSettings.Networks}}');
    if (networks?.includes(INTERNET)) await docker(['network', 'disconnect', INTERNET, names.machine(node)]);
  }

  async function setInterrupted(isInterrupted: boolean): Promise<void> {
    const machine = names.machine(publicNode);
    const iptables = ['iptables', '-w', '-t', 'mangle'];
    for (const rule of [
      ['PREROUTING', '-i', 'vpn0', '-j', 'DROP'],
      ['POSTROUTING', '-o', 'vpn0', '-j', 'DROP'],
    ]) {
      const isPresent = (await execIn(machine, [...iptables, '-C', ...rule])).exitCode === 0;
      if (isPresent !== isInterrupted)
        await mustExec(machine, [...iptables, isInterrupted ? '-I' : '-D', ...rule]);
    }
  }

  return {
    async start() {
      const subnet = ['--subnet', `${INTERNET_PREFIX}.0/24`, '--gateway', CLIENT_ADDRESS];
      await docker(['network', 'create', '--label', `${label}=network`, ...subnet, INTERNET]);
      await Promise.all(nodes.map(join));
    },
    setInterrupted,
    async powerOn(node) {
      // A machine that boots with two networks may get either one as eth0.
      await leave(node);
      await lab.start(node);
      await join(node);
    },
    async remove() {
      await Promise.all(nodes.map(leave));
      for (const node of nodes)
        if ((await containerStatus(names.machine(node))) !== 'running') await lab.start(node);
      await setInterrupted(false);
      if (await inspect('network', INTERNET, '{{.Id}}')) await docker(['network', 'rm', INTERNET]);
    },
  };
}
