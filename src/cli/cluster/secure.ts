import { randomBytes } from 'node:crypto';
import { z } from 'zod';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { singleLine } from '../../lib/output-block.ts';
import { retry } from '../../lib/retry.ts';
import { listSavedClusters } from '../clusters.ts';
import { clusterCaDir, openClusterCa } from './cluster-ca.ts';
import { CONSUL_STATES, type ConsulState, inspectMachine } from './facts.ts';
import { NODE_INSTALL_DIR } from './installer.ts';
import type { InspectedMachine } from './inventory.ts';
import { createSetupReporter } from './reporter.ts';
import { createSshMachine, type SshMachine } from './ssh.ts';

const COVEY_PATH = '/usr/local/bin/covey';
const POLL_INTERVAL_MS = 1_000;
const RESTART_TIMEOUT_MS = 120_000;

const membersSchema = z.object({
  nodes: z.array(z.object({ name: z.string(), address: z.string(), state: z.string() })),
});
const doctorSchema = z.object({
  findings: z.array(
    z.object({ check: z.string(), state: z.string(), found: z.string(), subject: z.string().optional() }),
  ),
});
type DoctorFindings = z.output<typeof doctorSchema>['findings'];

/**
 * Restricts Consul to the cluster's nodes and to clients that have the token. All nodes reach each
 * state before any node moves to the next. They change one at a time, because each change restarts
 * the node's Consul. Apps keep running. An interrupted run resumes when it is repeated.
 */
export async function secureCluster(
  targets: readonly string[],
  { json, timeoutMs = RESTART_TIMEOUT_MS }: { json: boolean; timeoutMs?: number },
  signal: AbortSignal,
): Promise<void> {
  const reporter = createSetupReporter(json);
  const nodes = await Promise.all(
    targets.map(async (target): Promise<InspectedMachine> => {
      const machine = createSshMachine(target);
      return { machine, facts: await inspectMachine(machine, signal) };
    }),
  );
  const problems = await findProblems(nodes, signal);
  if (problems.length > 0) {
    throw new CoveyError('refused', `Cannot secure the cluster:\n  ${problems.join('\n  ')}`, {
      hint: 'Nothing was changed. Fix these problems, then run the command again.',
    });
  }
  const key = await loadGossipKey(nodes, signal);
  let leader: string | undefined;
  for (const state of CONSUL_STATES.slice(1)) {
    const remaining = new Set(nodes);
    while (remaining.size > 0) {
      // Restart the leader first. Agents in the `ready` state cannot resolve any token, not even
      // the anonymous one, until one of them is the leader.
      const next = [...remaining].find(({ facts }) => facts.node.address === leader) ?? [...remaining][0];
      if (!next) break;
      remaining.delete(next);
      const { machine, facts } = next;
      const isDone = CONSUL_STATES.indexOf(facts.consul) >= CONSUL_STATES.indexOf(state);
      const step = { name: `${facts.node.name} ${state}`, about: STATE_DESCRIPTIONS[state], isDone };
      if (isDone) {
        reporter.alreadyDone(step);
        continue;
      }
      leader = await reporter.step(step, async () => {
        const argv = ['sh', '-c', CHANGE_STATE_SCRIPT, 'sh', `${NODE_INSTALL_DIR}/node/join.sh`, state];
        await machine.run(argv, { label: '`node/install.sh`', signal, input: key });
        return await waitUntilConsulHealthy(machine, state, { signal, timeoutMs });
      });
    }
  }
  await saveSecuredSettings(nodes, key);
  reporter.secured(nodes.map(({ facts }) => facts.node.name));
}

const STATE_DESCRIPTIONS: Record<ConsulState, string> = {
  open: 'accept connections from anyone',
  ready: 'also accept encrypted connections',
  eager: 'encrypt outgoing connections',
  closed: "accept connections only from the cluster's nodes",
};

/** Reads the key from standard input, because every account on the machine can see arguments. */
const CHANGE_STATE_SCRIPT = 'COVEY_ENCRYPT=$(cat) exec sh "$1" --same --consul "$2" --start';

async function findProblems(nodes: readonly InspectedMachine[], signal: AbortSignal): Promise<string[]> {
  const notRunning = nodes.filter(({ facts }) => !facts.containers.includes('covey-consul'));
  if (notRunning.length > 0)
    return notRunning.map(
      ({ machine }) =>
        `${machine.target} is not a running node. Run \`docker compose up -d\` in ${NODE_INSTALL_DIR} on it.`,
    );
  // After an interrupted run, a node in the `ready` state may not be able to list the nodes yet.
  const queried = nodes.find(({ facts }) => facts.consul !== 'ready') ?? nodes[0];
  if (!queried) return ['No machine was specified.'];
  const argv = [COVEY_PATH, 'node', 'list', '--json'];
  const output = await queried.machine.run(argv, { label: '`covey node list`', signal });
  const members = membersSchema.parse(JSON.parse(output)).nodes.filter(({ state }) => state !== 'left');
  const names = nodes.map(({ facts }) => facts.node.name);
  const problems = [
    ...names
      .filter((name, index) => !members.some((each) => each.name === name) || names.indexOf(name) !== index)
      .map((name) => `${name} is listed twice, or belongs to another cluster.`),
    ...members
      .filter(({ name }) => !names.includes(name))
      .map(
        ({ name, address }) => `${name} (${address}) is also a node of the cluster. Add it to the command.`,
      ),
    ...members
      .filter(({ state }) => state !== 'alive')
      .map(({ name }) => `${name} is not alive. Start it, or remove it with \`covey node remove ${name}\`.`),
  ];
  if (problems.length > 0) return problems;
  // The running peers must be recent enough to send the token once Consul requires it.
  const findingsByNode = await Promise.all(nodes.map(({ machine }) => runDoctor(machine, signal)));
  return nodes.flatMap(({ facts }, index) => {
    const { name } = facts.node;
    const findings = findingsByNode[index] ?? [];
    if (!findings.some(({ check }) => check === 'consul doors'))
      return [
        `The peer on ${name} is older than the installed files. Run \`docker compose build && docker compose up -d\` in ${NODE_INSTALL_DIR} on that node.`,
      ];
    return consulErrors(findings, facts.consul).map((each) => `${name}: ${each}`);
  });
}

async function runDoctor(machine: SshMachine, signal: AbortSignal) {
  // `covey node doctor` exits with 1 if it finds an error.
  const argv = ['sh', '-c', `${COVEY_PATH} node doctor --json || [ $? = 1 ]`];
  const output = await machine.run(argv, { label: '`covey node doctor`', signal });
  return doctorSchema.parse(JSON.parse(output)).findings;
}

/**
 * Returns the failed Consul checks. Until all nodes are `ready`, a node in that state may only be
 * able to look up the leader, so its other checks are ignored.
 */
const consulErrors = (findings: DoctorFindings, consulState: ConsulState): string[] =>
  findings
    .filter(({ check }) => (consulState === 'ready' ? check === 'consul' : check.startsWith('consul')))
    .filter(({ state }) => state === 'error')
    .map(({ check, found }) => `${check}: ${singleLine(found)}`);

/** Returns the address of Consul's leader. The order of the restarts depends on it. */
function leaderIn(findings: DoctorFindings): string | undefined {
  return findings.find(({ check }) => check === 'consul')?.subject || undefined;
}

/**
 * Waits until a node's Consul is healthy again, and returns the leader's address. Only then may the
 * next node's Consul restart, because a majority has to keep running.
 */
function waitUntilConsulHealthy(
  machine: SshMachine,
  state: ConsulState,
  { signal, timeoutMs }: { signal: AbortSignal; timeoutMs: number },
): Promise<string | undefined> {
  async function check(): Promise<string | undefined> {
    // The call may fail at first, because the peer was restarted too.
    const findings = await runDoctor(machine, signal).catch((thrown: unknown) => {
      signal.throwIfAborted();
      return [{ check: 'consul', state: 'error', found: asCoveyError(thrown).message }];
    });
    const errors = consulErrors(findings, state);
    if (errors.length === 0) return leaderIn(findings);
    throw new CoveyError(
      'timeout',
      `Consul is still unhealthy after its restart:\n  ${errors.join('\n  ')}`,
      {
        hint: `Run \`docker logs covey-consul\` on ${machine.target} to find the cause.`,
      },
    );
  }
  // Poll, because no event signals that Consul is back.
  return retry(check, { intervalMs: POLL_INTERVAL_MS, timeoutMs }, signal);
}

/**
 * Returns the gossip key, from which the token and TLS keys derive. Generates one if there is none.
 */
async function loadGossipKey(nodes: readonly InspectedMachine[], signal: AbortSignal): Promise<string> {
  const argv = ['sed', '-n', 's/^ENCRYPT=//p', '/etc/covey/node.env'];
  const keys = await Promise.all(
    nodes.map(({ machine }) => machine.run(argv, { label: 'Reading /etc/covey/node.env', signal })),
  );
  const [key, ...others] = new Set(keys.map((each) => each.trim()).filter(Boolean));
  if (others.length > 0) {
    throw new CoveyError('refused', 'Cannot secure the cluster: the nodes have different gossip keys.', {
      hint: 'Nothing was changed. On every node, set `ENCRYPT` in /etc/covey/node.env to the key that `consul keyring -list` shows.',
    });
  }
  return key ?? randomBytes(32).toString('base64');
}

/** If the cluster was created on this machine, updates the settings that new nodes receive. */
async function saveSecuredSettings(nodes: readonly InspectedMachine[], key: string): Promise<void> {
  for (const { name } of await listSavedClusters()) {
    const ca = await openClusterCa(clusterCaDir(name));
    if (ca && ca.digest === nodes[0]?.facts.caDigest)
      await ca.saveSettings({ ENCRYPT: key, CONSUL: 'closed' });
  }
}
