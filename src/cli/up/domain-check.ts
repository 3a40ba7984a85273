import { isIP } from 'node:net';
import { networkInterfaces } from 'node:os';
import { Command } from 'commander';
import type { CheckDomainReply__Output as CheckDomainReply } from '../../generated/covey/v1/CheckDomainReply.ts';
import { connectToPort } from '../../lib/tcp-port.ts';
import { probeHostOf } from '../../render/wildcards.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { firstFailedStep, portsVerdict } from '../../workflows/domain-steps.ts';
import { EXIT_PROBLEMS } from '../exit.ts';
import { formatTable, print, printJson, sanitizeLine } from '../output.ts';
import { withPeer } from '../session.ts';

const help = `
Follows a request through DNS, CAA, a CDN, ports 80 and 443, the certificate,
the route and the container, and names the first step that fails. The ports are
tested from a node and from this machine. Exits with 1 if a step fails.

Examples:
  covey domain check shop.example.com
  covey domain check shop.example.com/api
  covey domain check '*.shop.example.com' --json`;

/** Longer than the sum of the peer's timeouts. */
const CHECK_TIMEOUT_MS = 70_000;

export function domainCheckCommand(): Command {
  return new Command('check')
    .description('find out why a site does not work')
    .argument('<host>', 'host, wildcard or URL')
    .addHelpText('after', help)
    .action(async (host: string, _: object, command: Command) => {
      await withPeer(command, async ({ connection, signal, json }) => {
        const options = { signal, deadline: CHECK_TIMEOUT_MS };
        const fromPeer = await connection.call(clusterMethods.CheckDomain, { host }, options);
        const reply = isOnNode(fromPeer) ? fromPeer : await withClientPorts(fromPeer, signal);
        if (json) printJson(reply);
        else print(domainCheckText(reply));
        if (reply.failedStep !== '') process.exitCode = EXIT_PROBLEMS;
      });
    });
}

const isOnNode = ({ nodeAddress }: CheckDomainReply): boolean =>
  Object.values(networkInterfaces()).some((all = []) => all.some(({ address }) => address === nodeAddress));

/** Connects to the ports from this machine too, and evaluates the step `ports` again. */
async function withClientPorts(reply: CheckDomainReply, signal: AbortSignal): Promise<CheckDomainReply> {
  const ports = await Promise.all(
    reply.ports.map(async (port) => {
      // A tenant receives a node's name in place of its address.
      const address = isIP(port.address) ? port.address : probeHostOf(reply.host);
      const { state, socket } = await connectToPort(address, port.port, signal);
      socket?.destroy();
      return { ...port, fromClient: state };
    }),
  );
  signal.throwIfAborted();
  const steps = reply.steps.map((step) =>
    step.name === 'ports' ? { ...step, ...portsVerdict(ports, reply.node) } : step,
  );
  return { ...reply, ports, steps, failedStep: firstFailedStep(steps) };
}

/** Returns a row for each step, followed by the fix of the first failure, or else of each warning. */
function domainCheckText({ steps, failedStep }: CheckDomainReply): string {
  const rows = steps.map(({ name, state, message }) => [name, state, message]);
  const table = formatTable(['STEP', 'STATE', 'FOUND'], rows, 'No steps were run.');
  const failed = steps.find(({ name }) => name === failedStep);
  const warnings = steps.filter(({ state }) => state === 'warning');
  const summary = failed
    ? [`First failed step: ${failed.name}. ${failed.message}`, `Fix: ${failed.fix}`]
    : [
        ...warnings.map(({ name, fix }) => `Fix for ${name}: ${fix}`),
        warnings.length === 0 ? 'All is well.' : 'No step failed.',
      ];
  return [table, '', ...summary.map(sanitizeLine)].join('\n');
}
