import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { z } from 'zod';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { singleLine } from '../../lib/output-block.ts';
import { sleep } from '../../lib/sleep.ts';
import { listClusters } from '../clusters.ts';
import { authorityDir, openAuthority } from './authority.ts';
import { CONSUL_STATES, type ConsulState, type Facts, parseFacts } from './facts.ts';
import { type Machine, machineAt } from './ssh.ts';
import { FOLDER } from './steps.ts';
import { reportTo } from './told.ts';

interface Node {
  machine: Machine;
  facts: Facts;
}

const COVEY = '/usr/local/bin/covey';
const PAUSE = 1_000;
const PATIENCE = 120_000;

const membersSchema = z.object({
  nodes: z.array(z.object({ name: z.string(), address: z.string(), state: z.string() })),
});
const doctorSchema = z.object({
  findings: z.array(z.object({ check: z.string(), state: z.string(), found: z.string() })),
});

/**
 * Has Consul let in nobody but nodes, and who has the token. All machines get from one state to the
 * next before the first one goes further, one after the other, since each one's Consul restarts for
 * it; apps go on. Called again it goes on where it was.
 */
export async function secure(
  targets: readonly string[],
  { json, patience = PATIENCE }: { json: boolean; patience?: number },
  signal: AbortSignal,
): Promise<void> {
  const report = reportTo(json);
  const input = await readFile(new URL('../../../node/look.sh', import.meta.url));
  const nodes = await Promise.all(
    targets.map(async (target): Promise<Node> => {
      const machine = machineAt(target);
      const said = await machine.run(['sh', '-s'], { what: 'The inspection script', signal, input });
      return { machine, facts: parseFacts(target, said) };
    }),
  );
  const problems = await inTheWay(nodes, signal);
  if (problems.length > 0) {
    throw new CoveyError('refused', `Cannot secure the cluster:\n  ${problems.join('\n  ')}`, {
      hint: 'Nothing was changed. Fix these problems, then run the command again.',
    });
  }
  const key = await keyOf(nodes, signal);
  let leader: string | undefined;
  for (const state of CONSUL_STATES.slice(1)) {
    const left = new Set(nodes);
    while (left.size > 0) {
      // Those that are ready know nobody's token, not even that of who has none, until one leads.
      const next = [...left].find(({ facts }) => facts.node.address === leader) ?? [...left][0];
      if (!next) break;
      left.delete(next);
      const { machine, facts } = next;
      const isDone = CONSUL_STATES.indexOf(facts.consul) >= CONSUL_STATES.indexOf(state);
      const step = { name: `${facts.node.name} ${state}`, about: ABOUT[state], isDone };
      if (isDone) {
        report.there(step);
        continue;
      }
      leader = await report.step(step, async () => {
        const argv = ['sh', '-c', WITH_KEY, 'sh', `${FOLDER}/node/join.sh`, state];
        await machine.run(argv, { what: '`node/install.sh`', signal, input: key });
        return await untilWell(machine, state, { signal, patience });
      });
    }
  }
  await remember(nodes, key);
  report.closed(nodes.map(({ facts }) => facts.node.name));
}

const ABOUT: Record<ConsulState, string> = {
  open: 'accept connections from anyone',
  ready: 'also accept encrypted connections',
  eager: 'encrypt outgoing connections',
  closed: "accept connections only from the cluster's nodes",
};

/** Not as an argument, which all accounts of the machine could read. */
const WITH_KEY = 'COVEY_ENCRYPT=$(cat) exec sh "$1" --same --consul "$2" --start';

async function inTheWay(nodes: readonly Node[], signal: AbortSignal): Promise<string[]> {
  const strangers = nodes.filter(({ facts }) => !facts.containers.includes('covey-consul'));
  if (strangers.length > 0)
    return strangers.map(
      ({ machine }) =>
        `${machine.target} is not a running node. Run \`docker compose up -d\` in ${FOLDER} on it.`,
    );
  const old = nodes.filter(({ facts }) => !facts.closes);
  if (old.length > 0)
    return old.map(
      ({ machine }) =>
        `${machine.target} has an older version of covey. Upgrade it first (docs/guides/nodes.md, "Upgrade").`,
    );
  // Where an earlier call broke off, one that is ready may know nobody yet.
  const asked = nodes.find(({ facts }) => facts.consul !== 'ready') ?? nodes[0];
  if (!asked) return ['No machine was specified.'];
  const argv = [COVEY, 'nodes', '--json'];
  const said = await asked.machine.run(argv, { what: '`covey nodes`', signal });
  const members = membersSchema.parse(JSON.parse(said)).nodes.filter(({ state }) => state !== 'left');
  const named = nodes.map(({ facts }) => facts.node.name);
  const problems = [
    ...named
      .filter((name, at) => !members.some((each) => each.name === name) || named.indexOf(name) !== at)
      .map((name) => `${name} is listed twice, or belongs to another cluster.`),
    ...members
      .filter(({ name }) => !named.includes(name))
      .map(
        ({ name, address }) => `${name} (${address}) is also a node of the cluster. Add it to the command.`,
      ),
    ...members
      .filter(({ state }) => state !== 'alive')
      .map(({ name }) => `${name} is not alive. Start it, or remove it with \`covey remove ${name}\`.`),
  ];
  if (problems.length > 0) return problems;
  // Their peers have to know the token when it is asked for.
  const seen = await Promise.all(nodes.map(({ machine }) => examine(machine, signal)));
  return nodes.flatMap(({ facts }, at) => {
    const { name } = facts.node;
    const findings = seen[at] ?? [];
    if (!findings.some(({ check }) => check === 'consul doors'))
      return [
        `The peer on ${name} is older than the installed files. Run \`docker compose build && docker compose up -d\` in ${FOLDER} on that node.`,
      ];
    return troubles(findings, facts.consul).map((each) => `${name}: ${each}`);
  });
}

async function examine(machine: Machine, signal: AbortSignal) {
  // It ends with 1 where it finds an error.
  const argv = ['sh', '-c', `${COVEY} doctor --json || [ $? = 1 ]`];
  const said = await machine.run(argv, { what: '`covey doctor`', signal });
  return doctorSchema.parse(JSON.parse(said)).findings;
}

/** What is wrong with Consul. Who is ready may know but the leader, until all are. */
const troubles = (findings: Awaited<ReturnType<typeof examine>>, of: ConsulState): string[] =>
  findings
    .filter(({ check }) => (of === 'ready' ? check === 'consul' : check.startsWith('consul')))
    .filter(({ state }) => state === 'error')
    .map(({ check, found }) => `${check}: ${singleLine(found)}`);

/**
 * The next one's Consul may restart once this one's is back: a majority has to run. Gives the
 * leader's address.
 */
async function untilWell(
  machine: Machine,
  state: ConsulState,
  { signal, patience }: { signal: AbortSignal; patience: number },
): Promise<string | undefined> {
  const end = performance.now() + patience;
  for (;;) {
    // The peer, which is asked, has been started again too.
    const findings = await examine(machine, signal).catch((thrown: unknown) => {
      signal.throwIfAborted();
      return [{ check: 'consul', state: 'error', found: asCoveyError(thrown).message }];
    });
    const leader = findings.find(({ check }) => check === 'consul');
    const wrong = troubles(findings, state);
    if (wrong.length === 0) return /leader is ([\d.]+):/.exec(leader?.found ?? '')?.[1];
    if (performance.now() > end) {
      throw new CoveyError(
        'timeout',
        `Consul is still unhealthy after its restart:\n  ${wrong.join('\n  ')}`,
        {
          hint: `Run \`docker logs covey-consul\` on ${machine.target} to find the cause.`,
        },
      );
    }
    // It is asked again: nothing tells when Consul is back.
    await sleep(PAUSE);
    signal.throwIfAborted();
  }
}

/** What encrypts the gossip, and makes token and keys; a new one for a cluster that has none. */
async function keyOf(nodes: readonly Node[], signal: AbortSignal): Promise<string> {
  const argv = ['sed', '-n', 's/^ENCRYPT=//p', '/etc/covey/node.env'];
  const keys = await Promise.all(
    nodes.map(({ machine }) => machine.run(argv, { what: 'Reading /etc/covey/node.env', signal })),
  );
  const [key, ...others] = new Set(keys.map((each) => each.trim()).filter(Boolean));
  if (others.length > 0) {
    throw new CoveyError('refused', 'Cannot secure the cluster: the nodes have different gossip keys.', {
      hint: 'Nothing was changed. On every node, set `ENCRYPT` in /etc/covey/node.env to the key that `consul keyring -list` shows.',
    });
  }
  return key ?? randomBytes(32).toString('base64');
}

/** Where the cluster was begun here, the next node has to join it as it is now. */
async function remember(nodes: readonly Node[], key: string): Promise<void> {
  for (const { name } of await listClusters()) {
    const authority = await openAuthority(authorityDir(name));
    if (authority && authority.digest === nodes[0]?.facts.authority)
      await authority.keep({ ENCRYPT: key, CONSUL: 'closed' });
  }
}
