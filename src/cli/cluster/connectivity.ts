// Tests the ports between new machines, existing nodes and the CLI. On a new machine, a temporary
// listener takes the place of each service, so that a rejecting firewall and UDP can be tested too.
import { randomBytes } from 'node:crypto';
import { isIPv4 } from 'node:net';
import { PUBLIC_PORTS } from '../../lib/node-ports.ts';
import { DEFAULT_PEER_PORT } from '../../rpc/dial.ts';
import { type Candidate, unreachableApiProblem } from './candidates.ts';
import type { ClusterNode } from './join.ts';
import { type PortProbe, type ProbeFailure, probeFromCli, startPortProbe } from './port-probe.ts';
import type { SshMachine } from './ssh.ts';

const API_PORT = `${DEFAULT_PEER_PORT}/tcp`;
const VOTER_PORT = '8300/tcp';
const PROXY_PORTS = ['1080/tcp', '1443/tcp'];
const NODE_PORTS = [...PROXY_PORTS, API_PORT, VOTER_PORT, '8301/tcp', '8301/udp'];
const MAX_LISTED_NODES = 4;

export interface ConnectivityOptions {
  /** The live nodes of the cluster. */
  members: readonly (ClusterNode & { machine: SshMachine })[];
  /** True while covey's firewall on the nodes has not admitted the machines. */
  skipsNodePorts: boolean;
  isWitness: boolean;
  /** False for an upgrade, which can do its work without reaching the API port. */
  needsApi: boolean;
  /** The addresses of the peers that the CLI has saved. */
  savedAddresses: readonly string[];
}

/** A candidate or a member, with its running probe. */
interface Host {
  name: string;
  address: string;
  isWitness: boolean;
  /** Undefined for a machine that is not a live member. */
  member: ClusterNode | undefined;
  candidate: Candidate | undefined;
  token: string;
  probe: PortProbe;
}

interface ClosedPorts {
  from: Host;
  to: Host;
  ports: string[];
}

/** Returns the candidates with the addresses at which the CLI reaches them, and with the closed ports as problems. */
export async function testConnectivity(
  candidates: readonly Candidate[],
  options: ConnectivityOptions,
  signal: AbortSignal,
): Promise<Candidate[]> {
  const hosts = await startProbes(candidates, options, signal);
  const hostOf = (candidate: Candidate) => hosts.find((host) => host.candidate === candidate);
  const [closed, reached] = await Promise.all([
    Promise.all(hosts.map((from) => findClosedPorts(from, hosts, options))),
    Promise.all(candidates.map((candidate) => reachFromCli(candidate, hostOf(candidate), options))),
  ]);
  const probeErrors = await Promise.all(hosts.map(({ probe }) => probe.stop()));
  signal.throwIfAborted();
  return reached.map((candidate, index) => {
    const position = hosts.findIndex((host) => host.candidate === candidates[index]);
    const [host, error] = [hosts[position], probeErrors[position]];
    return {
      ...candidate,
      problems: [...candidate.problems, ...(host ? portProblems(host, closed.flat(), hosts.length) : [])],
      warnings: [...candidate.warnings, ...(error ? [`Cannot test all ports of the machine. ${error}`] : [])],
    };
  });
}

/** Skips the candidates whose problems rule out a test. A member that SSH does not reach is only a target. */
function startProbes(
  candidates: readonly Candidate[],
  { members, isWitness }: ConnectivityOptions,
  signal: AbortSignal,
): Promise<Host[]> {
  const start = async (machine: SshMachine, host: Omit<Host, 'token' | 'probe'>): Promise<Host> => {
    const token = randomBytes(8).toString('hex');
    // The services of a node, even of an unfinished one, may need their ports at any moment.
    const isNew = host.candidate?.isNode === false;
    const ports = isNew ? [...NODE_PORTS, ...PUBLIC_PORTS.map((port) => `${port}/tcp`)] : [];
    return { ...host, token, probe: await startPortProbe(machine, { token, ports }, signal) };
  };
  const testable = candidates.filter(
    ({ facts, address }, index) =>
      facts.isRoot &&
      facts.addresses.includes(address) &&
      candidates.findIndex((other) => other.address === address) === index,
  );
  const others = members.filter(
    ({ address }) => isIPv4(address) && !candidates.some((candidate) => candidate.address === address),
  );
  return Promise.all([
    ...testable.map((candidate) => {
      const { machine, name, address } = candidate;
      const member = members.find((each) => each.address === address);
      return start(machine, { name, address, candidate, member, isWitness: member?.isWitness ?? isWitness });
    }),
    ...others.map((member) => start(member.machine, { ...member, member, candidate: undefined })),
  ]);
}

function portsToTest(from: Host, to: Host, { skipsNodePorts }: ConnectivityOptions): string[] {
  if (from === to || (!from.candidate && !to.candidate)) return [];
  if (skipsNodePorts && to.candidate?.isNode !== false) return [];
  return NODE_PORTS.filter((port) => {
    if (PROXY_PORTS.includes(port)) return !from.isWitness && !to.isWitness;
    if (port === VOTER_PORT) return to.member?.isVoter !== false;
    // Consul does not respond to a datagram without its key.
    return port.endsWith('/tcp') || to.probe.listens.has(port);
  });
}

async function findClosedPorts(
  from: Host,
  hosts: readonly Host[],
  options: ConnectivityOptions,
): Promise<ClosedPorts[]> {
  const targets = hosts.map((to) => ({ to, ports: portsToTest(from, to, options) }));
  const failures = await from.probe.test(
    targets.flatMap(({ to, ports }) => ports.map((port) => `${to.address}:${port}`)),
  );
  return targets
    .map(({ to, ports }) => ({
      from,
      to,
      ports: ports.filter((port) => isClosed(to, port, failures.get(`${to.address}:${port}`))),
    }))
    .filter(({ ports }) => ports.length > 0);
}

/** A refusal comes from a firewall only if a program listens. A live node may have stopped its HAProxy. */
function isClosed(
  { probe, member, candidate }: Host,
  port: string,
  failure: ProbeFailure | undefined,
): boolean {
  if (failure !== 'refused') return failure === 'dropped';
  return probe.listens.has(port) || (member !== undefined && !candidate && !PROXY_PORTS.includes(port));
}

/** Returns one problem for each set of closed ports: those of the machine, and those of members for the machine. */
function portProblems(host: Host, closed: readonly ClosedPorts[], hostCount: number): string[] {
  const byPorts = (entries: readonly ClosedPorts[]) => [
    ...Map.groupBy(entries, ({ ports }) => ports.join(', ')),
  ];
  const list = (hosts: readonly Host[]) =>
    hosts.length > MAX_LISTED_NODES && hosts.length === hostCount - 1
      ? 'the other nodes'
      : hosts.map(({ name, address }) => `${name} (${address})`).join(', ');
  const fix = "Open these ports in the provider's firewall and in the server's own (docs/guides/network.md).";
  const incoming = byPorts(closed.filter(({ to }) => to === host)).map(([ports, entries]) => {
    const isIsolated = ports.includes(API_PORT) && ports.includes('8301/tcp');
    const alternative = isIsolated
      ? ' If the servers share no network, set other addresses with `--address`.'
      : '';
    return `${list(entries.map(({ from }) => from))} cannot reach ${host.address} on ${ports}. ${fix}${alternative}`;
  });
  const outgoing = byPorts(closed.filter(({ from, to }) => from === host && !to.candidate)).map(
    ([ports, entries]) => `The machine cannot reach ${list(entries.map(({ to }) => to))} on ${ports}. ${fix}`,
  );
  return [...incoming, ...outgoing];
}

async function reachFromCli(
  candidate: Candidate,
  host: Host | undefined,
  { needsApi, savedAddresses, isWitness }: ConnectivityOptions,
): Promise<Candidate> {
  const { address, sshHostAddress = address, facts, isNode, publicAddress } = candidate;
  // The preflight checks already report an address that does not belong to the machine.
  if (!facts.addresses.includes(address)) return candidate;
  const listens = (port: number) => host?.probe.listens.has(`${port}/tcp`) === true;
  // The CLI's own network may use the same private addresses as the nodes, so the address of SSH comes
  // first. The certificate of an existing node may not contain that address.
  const preferred = [...new Set(isNode ? [address, sshHostAddress] : [sshHostAddress, address])];
  const addresses = [
    ...new Set([...preferred.filter((each) => savedAddresses.includes(each)), ...preferred]),
  ];
  const siteAddress = publicAddress ?? sshHostAddress;
  const sitePorts = isWitness ? [] : PUBLIC_PORTS.filter(listens);
  const [cliAddress, siteResults] = await Promise.all([
    findApiAddress(addresses, listens(DEFAULT_PEER_PORT) ? host?.token : undefined),
    Promise.all(sitePorts.map((port) => probeFromCli(siteAddress, port, host?.token))),
  ]);
  const closedPorts = sitePorts.filter((_, index) => siteResults[index] !== 'open');
  const problems = cliAddress === undefined && needsApi ? [unreachableApiProblem(addresses)] : [];
  const warning =
    `The CLI cannot reach ${siteAddress} on ${closedPorts.map((port) => `${port}/tcp`).join(', ')}. ` +
    'Sites and their certificates need ports 80 and 443, unless clients connect through a tunnel or a load balancer.';
  return {
    ...candidate,
    cliAddress: cliAddress ?? address,
    problems: [...candidate.problems, ...problems],
    warnings: [...candidate.warnings, ...(closedPorts.length > 0 ? [warning] : [])],
  };
}

/** Without a listener's token, a refused connection is the best sign that a peer could be reached. */
async function findApiAddress(
  addresses: readonly string[],
  token: string | undefined,
): Promise<string | undefined> {
  const refusing: string[] = [];
  for (const address of addresses) {
    const result = await probeFromCli(address, DEFAULT_PEER_PORT, token);
    if (result === 'open') return address;
    if (result === 'refused' && token === undefined) refusing.push(address);
  }
  return refusing[0];
}
