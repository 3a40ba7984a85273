// Runs a sequence of operations on an app, and probes it after each.
import { afterAll, beforeAll, expect } from 'vitest';
import type { Entrance } from '../../../../src/app/entrances/entrance.ts';
import { dropSnapshots, must, NODES, runOn } from '../../../e2e/support.ts';
import { type Clients, startClients } from './clients.ts';
import { type AccessOperation, type AppState, initialState, type Step } from './operations.ts';
import { compareWithEntrances, createGrowthCheck } from './oracles.ts';
import { describeProbe, type Probe, type ProbeTargets, probeAll } from './probes.ts';
import { CLI_NODE, composeFileOf, directoryOf, mustRunCli, runCli } from './project.ts';

const BACKUPS = '/var/lib/buttervolume/random-access-backups';

/** The exit statuses of `not-found` and `refused`. A command may be rejected, but must not fail otherwise. */
const REJECTIONS = [66, 72];

/** The time that a new host gets for its certificate, and a new container for its start. */
const SETTLE_TIMEOUT_MS = 45_000;

export interface StepResult {
  /** The commands, and why covey has rejected them, if it has. */
  title: string;
  /** The probes that have gained access without a request. */
  growth: string[];
  /** The probes that contradict the list of entrances. Empty for a version that has no list. */
  differences: string[];
}

/** Starts the clients and a backup store for the tests of a file. */
export function useClients(): () => Clients {
  const cleanup = new AsyncDisposableStack();
  let clients: Clients;
  beforeAll(async () => {
    cleanup.defer(async () => {
      await must(CLI_NODE, 'consul', 'kv', 'delete', 'covey/backup-store');
      for (const node of NODES) await must(node, 'rm', '-rf', BACKUPS, directoryOf(''));
    });
    await must(CLI_NODE, 'sh', '-c', 'rm -rf "$0" && mkdir "$0"', BACKUPS);
    const setStore = ['covey', 'backup', 'store', BACKUPS, '--between', '01:00-01:01', '--zone', 'UTC'];
    const { exitCode, stderr } = await runOn(CLI_NODE, setStore, {
      input: 'RESTIC_PASSWORD=correct horse battery',
    });
    expect(exitCode, stderr).toBe(0);
    clients = await startClients(cleanup);
  });
  afterAll(() => cleanup.disposeAsync());
  return () => clients;
}

/** @param hasList false for a release whose `covey domain list` has no entrances */
export async function runSequence(
  clients: Clients,
  { seed, steps, hasList }: { seed: number; steps: readonly Step[]; hasList: boolean },
): Promise<StepResult[]> {
  let state = initialState(seed);
  const { sequence } = state;
  const targets = { sequence, hosts: new Set<string>(), ports: new Set<number>() };
  const findGrowth = createGrowthCheck();
  const results: StepResult[] = [];
  await destroyApps(sequence);
  try {
    for (const step of steps) {
      const operation = step(state);
      const mappings = operation.changes?.mappings ?? state.mappings;
      const rejection = await runCommands({ ...state, mappings }, operation, results);
      if (rejection === undefined) state = { ...state, ...operation.changes };
      const copies = operation.isCopy ? (await appsOf(sequence)).filter((app) => app !== state.app) : [];
      const lists = await Promise.all([state.app, ...copies].map((app) => listEntrances(sequence, app)));
      state = { ...state, hosts: lists[0]?.hosts ?? [] };
      const hosts = lists.flatMap((list) => list.hosts);
      for (const host of hosts) targets.hosts.add(host);
      for (const { published } of mappings) targets.ports.add(published);

      const entrances = hasList ? lists.flatMap((list) => list.entrances) : undefined;
      const { probes, differences } = await probeUntilSettled(clients, targets, { hosts, entrances });
      const growth = findGrowth(rejection === undefined ? operation : { isCopy: copies.length > 0 }, probes);
      results.push({ title: titleOf({ ...state, mappings }, operation, rejection), growth, differences });
      for (const copy of copies) await destroyApp(sequence, copy);
    }
    return results;
  } finally {
    await destroyApps(sequence);
  }
}

function titleOf({ mappings }: AppState, { commands }: AccessOperation, rejection?: string): string {
  const ports = mappings.map(
    ({ published, target, isLoopback }) => `${isLoopback ? 'lo:' : ''}${published}:${target}`,
  );
  const lines = commands.map(
    (args) => `covey ${args.join(' ')}${args[0] === 'up' ? ` (ports ${ports.join(' ')})` : ''}`,
  );
  return `${lines.join('; ')}${rejection === undefined ? '' : ` [rejected: ${rejection}]`}`;
}

/** Returns the error if covey has rejected a command. The first deploy must succeed. */
async function runCommands(
  state: AppState,
  operation: AccessOperation,
  earlier: readonly StepResult[],
): Promise<string | undefined> {
  const { sequence, mappings } = state;
  for (const args of operation.commands) {
    const { exitCode, stdout, stderr } = await runCli(sequence, args, composeFileOf(sequence, mappings));
    if (earlier.length > 0 && REJECTIONS.includes(exitCode))
      return /^covey: (.*)/m.exec(stderr)?.[1] ?? stderr;
    const history = [...earlier.map(({ title }) => title), titleOf(state, operation)];
    expect(exitCode, [...history, stdout, stderr].join('\n')).toBe(0);
  }
  return undefined;
}

async function listEntrances(sequence: string, app: string) {
  const output = await mustRunCli(sequence, ['domain', 'list', app, '--json']);
  const { urls, entrances } = JSON.parse(output) as { urls: string[]; entrances: Entrance[] };
  return { hosts: [...new Set(urls.map((url) => new URL(url).host))], entrances };
}

/**
 * Repeats the probes until every site responds and every listed client is admitted. A client that is
 * admitted in any round stays in the result, because no delay excuses that.
 */
async function probeUntilSettled(
  clients: Clients,
  targets: ProbeTargets,
  { hosts, entrances }: { hosts: readonly string[]; entrances: readonly Entrance[] | undefined },
): Promise<{ probes: Probe[]; differences: string[] }> {
  const deadline = Date.now() + SETTLE_TIMEOUT_MS;
  const admitted = new Map<string, Probe>();
  for (;;) {
    const round = await probeAll(clients, targets);
    for (const probe of round) if (probe.reached) admitted.set(describeProbe(probe), probe);
    const probes = [...round.filter((probe) => !admitted.has(describeProbe(probe))), ...admitted.values()];
    const { excess = [], missing = [] } = entrances
      ? compareWithEntrances(probes, entrances, clients.officeAddress)
      : {};
    const unavailable = probes
      .filter(
        ({ way, name, status }) => way === 'site' && hosts.includes(name) && (status === 0 || status >= 500),
      )
      .map((probe) => `${describeProbe(probe)}: unavailable, with status ${probe.status}`);
    const pending = [...missing, ...unavailable];
    if (pending.length === 0 || Date.now() > deadline)
      return { probes, differences: [...excess, ...pending] };
  }
}

/** Returns the app of a sequence under its current name, and its copies. */
async function appsOf(sequence: string): Promise<string[]> {
  const keys = await must(CLI_NODE, 'consul', 'kv', 'get', '-keys', `app/${sequence}`);
  return keys.match(new RegExp(`(?<=^app/)${sequence}([a-z_].*)?$`, 'gm')) ?? [];
}

async function destroyApp(sequence: string, app: string): Promise<void> {
  await mustRunCli(sequence, ['app', 'destroy', app, '--yes', '--wait']);
  await dropSnapshots({ project: app });
}

async function destroyApps(sequence: string): Promise<void> {
  // A copy has a longer name than its original, and is destroyed first.
  for (const app of (await appsOf(sequence)).toSorted((a, b) => b.length - a.length))
    await destroyApp(sequence, app);
}
