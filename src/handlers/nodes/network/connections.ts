// The doctor check `connections`: new connections from this node to every other node, and back.
import type { ClusterContext } from '../../../cluster/context.ts';
import type { ClusterView } from '../../../cluster/view.ts';
import { pingConsulAgent, readGossipKey } from '../../../consul/gossip-ping.ts';
import type { Member } from '../../../consul/members.ts';
import type { FailedPort__Output as FailedPort } from '../../../generated/covey/v1/FailedPort.ts';
import {
  type Check,
  combineFindings,
  defineChecks,
  errorFinding,
  type Finding,
  okFinding,
  warningFinding,
} from '../../../lib/check.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { CONSUL_GOSSIP_PORT, neededPorts, PROBE_TIMEOUT_MS, probeTcpPorts } from './probes.ts';

/** Longer than the probes, and shorter than the timeout of a check. */
const CALL_TIMEOUT_MS = 3_500;

export interface ConnectionDeps extends Pick<ClusterContext, 'node' | 'members' | 'peer'> {
  peerPort: number;
  consulDataDirectory: string;
  isWitness(member: Member): boolean;
  view(): Pick<ClusterView, 'apps'> | undefined;
}

export function connectionChecks(deps: ConnectionDeps): Check[] {
  return defineChecks('Run `docker start covey-consul`. The peer gets the list of nodes from Consul.', {
    connections: async (signal) => {
      const members = await deps.members();
      const others = members.filter(({ name, state }) => name !== deps.node && state === 'alive');
      if (others.length === 0) return okFinding('there is no other live node');
      const self = memberNamed(members, deps.node);
      return combineFindings(
        (await Promise.all(others.map((other) => checkPair(deps, self, other, signal)))).flat(),
      );
    },
  });
}

export function probeNodeHandler(deps: ConnectionDeps): RpcHandlers['Peer']['ProbeNode'] {
  return async ({ node }, { signal }) => {
    const members = await deps.members();
    return {
      failed: await probeNode(deps, memberNamed(members, deps.node), memberNamed(members, node), signal),
    };
  };
}

function memberNamed(members: readonly Member[], node: string): Member {
  const member = members.find(({ name, state }) => name === node && state !== 'left');
  if (member) return member;
  throw new CoveyError('not-found', `${JSON.stringify(node)} is not a node of the cluster.`, {
    hint: 'Run `covey node list` to list the nodes.',
  });
}

async function probeNode(
  deps: ConnectionDeps,
  self: Member,
  target: Member,
  signal: AbortSignal,
): Promise<FailedPort[]> {
  const hasWitness = deps.isWitness(self) || deps.isWitness(target);
  const ports = neededPorts(target, { peerPort: deps.peerPort, hasWitness, view: deps.view() });
  const key = await readGossipKey(deps.consulDataDirectory);
  const ping = ({ address }: Member) =>
    pingConsulAgent({ host: address, port: CONSUL_GOSSIP_PORT }, key, PROBE_TIMEOUT_MS);
  const [failed, selfResponds, targetResponds] = await Promise.all([
    probeTcpPorts(target.address, ports, signal),
    ping(self),
    ping(target),
  ]);
  // If even the local agent ignores the ping, a missing response is not caused by the network.
  if (targetResponds || !selfResponds) return failed;
  return [
    ...failed,
    { port: CONSUL_GOSSIP_PORT, protocol: 'udp', purpose: 'Consul', required: false, refused: false },
  ];
}

async function checkPair(
  deps: ConnectionDeps,
  self: Member,
  other: Member,
  signal: AbortSignal,
): Promise<Finding[]> {
  const [outgoing, incoming] = await Promise.all([
    probeNode(deps, self, other, signal),
    deps
      .peer(other.name)
      .ProbeNode({ node: self.name }, { signal, deadline: CALL_TIMEOUT_MS })
      .then(
        ({ failed }) => failed,
        () => undefined, // The finding states that this direction is untested.
      ),
  ]);
  // The check `peers` reports a peer that is not running.
  const isStoppedPeer = ({ port, refused }: FailedPort) =>
    incoming === undefined && refused && port === deps.peerPort;
  const findings = describeFailures(
    self,
    other,
    outgoing.filter((port) => !isStoppedPeer(port)),
  );
  if (incoming === undefined)
    return [...findings, okFinding(`only tested to ${other.name}, whose peer cannot run the test`)];
  return [...findings, ...describeFailures(other, self, incoming), okFinding(`to and from ${other.name}`)];
}

function describeFailures(from: Member, to: Member, failed: readonly FailedPort[]): Finding[] {
  const hint =
    `Allow these ports in the firewalls of ${to.name} and of its provider, or run \`covey cluster firewall --apply\`. ` +
    `If a port is refused, also check \`docker ps\` on ${to.name}.`;
  return [...Map.groupBy(failed, ({ refused }) => refused)].map(([refused, ports]) => {
    const list = ports.map(({ port, protocol, purpose }) => `${port}/${protocol} (${purpose})`).join(', ');
    const found = `new connections from ${from.name} to ${to.name} ${refused ? 'are refused' : 'get no response'} on ${list}`;
    // A program that restarts also refuses connections, and its own node reports that as an error.
    return !refused && ports.some(({ required }) => required)
      ? errorFinding(found, hint)
      : warningFinding(found, hint);
  });
}
