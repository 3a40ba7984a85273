// The parts of a domain check that the peer shares with the CLI, which tests the ports again.
import type { DomainPort__Output as DomainPort } from '../generated/covey/v1/DomainPort.ts';
import type { DomainStep__Output as DomainStep } from '../generated/covey/v1/DomainStep.ts';
import { isPrivateAddress } from '../lib/ip-addresses.ts';

/** The result of a step, before it gets the step's name. */
export type StepVerdict = Omit<DomainStep, 'name'>;

export const okVerdict = (message: string): StepVerdict => ({ state: 'ok', message, fix: '' });
export const skippedVerdict = (message: string): StepVerdict => ({ state: 'skipped', message, fix: '' });
export const warningVerdict = (message: string, fix: string): StepVerdict => ({
  state: 'warning',
  message,
  fix,
});
export const failedVerdict = (message: string, fix: string): StepVerdict => ({
  state: 'failed',
  message,
  fix,
});

/** Returns the name of the first step that failed, or an empty string. */
export const firstFailedStep = (steps: readonly DomainStep[]): string =>
  steps.find(({ state }) => state === 'failed')?.name ?? '';

const CLIENT = 'this machine';

const isClosed = (state: string): boolean => state === 'refused' || state === 'timeout';

/**
 * Evaluates the connections to the ports of a host's addresses. The client's result takes
 * precedence, because a firewall may admit only the nodes, and NAT may admit everyone but them.
 * @param node the node that made the connections of `fromNode`
 */
export function portsVerdict(ports: readonly DomainPort[], node: string): StepVerdict {
  if (ports.length === 0) return skippedVerdict('No address was tested.');
  const results = ports.map((port) => {
    const isFromClient = isClientResultValid(port, ports);
    return {
      ...port,
      state: isFromClient ? port.fromClient : port.fromNode,
      from: isFromClient ? CLIENT : node,
    };
  });
  const closed = results.filter(({ state }) => isClosed(state));
  if (closed.length > 0) {
    const messages = closed.map((port) => {
      const result = port.state === 'refused' ? 'refuses connections' : 'does not respond';
      const contrast = port.fromNode === 'open' ? `, but is open to ${node}` : '';
      return `Port ${port.port} of ${addressText(port)} ${result} from ${port.from}${contrast}.`;
    });
    return failedVerdict(messages.join(' '), closedPortFix(closed));
  }
  const untested = results.filter(({ state }) => state !== 'open');
  if (untested.length > 0)
    return warningVerdict(
      `Cannot test ${addressList(untested)}. A node may be unable to reach an IPv6 address, or its own address behind NAT.`,
      'Run the check with the CLI on a machine outside the cluster that can reach this address.',
    );
  const numbers = [...new Set(ports.map(({ port }) => port))];
  const subject = numbers.length === 1 ? `Port ${numbers.join()} is` : `Ports ${numbers.join(' and ')} are`;
  const fromNode = results.filter(({ from }) => from !== CLIENT);
  const scope =
    fromNode.length === 0
      ? `from ${CLIENT}.`
      : `but only ${node} tested ${addressList(fromNode)}. A firewall may still block other clients.`;
  return okVerdict(`${subject} open on ${addressList(results)}${fromNode.length === 0 ? '' : ','} ${scope}`);
}

/** A client that reaches no port of a private address is probably outside that network. */
function isClientResultValid({ address, fromClient }: DomainPort, all: readonly DomainPort[]): boolean {
  if (!isClosed(fromClient)) return fromClient === 'open';
  return (
    !isPrivateAddress(address) || all.some((each) => each.address === address && each.fromClient === 'open')
  );
}

const addressText = ({ address, node }: DomainPort): string =>
  node === '' || node === address ? address : `${address} (${node})`;

const addressList = (ports: readonly DomainPort[]): string => [...new Set(ports.map(addressText))].join(', ');

function closedPortFix(closed: readonly DomainPort[]): string {
  const numbers = [...new Set(closed.map(({ port }) => port))].join(' and ');
  const firewall = `Allow TCP ${numbers} from all addresses in the provider's firewall or security group, and in the server's own firewall.`;
  const silent = closed.find(({ node, fromNode }) => node !== '' && fromNode !== 'open');
  return silent
    ? `${firewall} If no firewall blocks it, run \`covey node doctor ${silent.node}\`.`
    : firewall;
}
