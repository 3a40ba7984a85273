import { cp, mkdtemp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import * as lab from '../../../lab/lab.ts';
import { identify } from '../../../src/app/identity.ts';
import { seededRandom } from '../../support/gossip-simulation.ts';
import { FAULTS, type Fault, waitUntilIdle } from '../moves.ts';
import {
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type NodeName,
  type PublishedApp,
  runOn,
} from '../support.ts';

const SEED = Number(process.env.COVEY_SEED ?? Date.now() % 100_000);
const ROUNDS = Number(process.env.COVEY_ROUNDS ?? 3);
/** Long enough for a heavily loaded host. */
export const LONG_TIMEOUT_MS = 600_000;
/** The number of rows to write before a fault, and again under the new leader. */
const ROWS = 200;
const WRITER = 'covey-test-writer';
/** The app's master, which is independent of the database's leader. */
export const MASTER = 'node1';

/** The faults to inject on the leader's node. */
const LEADER_FAULTS = {
  'its machine is off': FAULTS['the machine of the old master is off'],
  'it is cut off': FAULTS['the new master is cut off'],
  'its disk is full': FAULTS['the disk of the new master is full'],
} as const;
type LeaderFault = keyof typeof LEADER_FAULTS;

/** One of the clustered databases in `examples`. */
export interface Database {
  example: string;
  /** The directory of its image within the example. */
  image: string;
  /** The app's name in the lab, and its key under `service/` in Consul. */
  name: string;
  /** Returns the URL of the database `shop`, given the output of the `database` command. */
  address(printed: string): string;
  /** Returns a command that runs SQL at that URL and prints only the rows. */
  client(address: string, sql: string): string[];
  /** Queries for the settings by which a commit survives a power failure, with their results. */
  durability: Record<string, string>;
}

const appSchema = z.object({
  app: z.object({
    balanced: z.array(
      z.object({ node: z.enum(NODES), members: z.array(z.object({ role: z.string() })).default([]) }),
    ),
  }),
});

/** Transforms the example's Dockerfile for the members. */
export type DockerfileTransform = (dockerfile: string) => string;

/**
 * Deploys a clustered database before the tests of a file and removes it afterwards. Also declares
 * the durability tests. Returns helpers that operate on the database.
 */
export function useDatabaseCluster(
  { example, image, name, address: addressOf, client, durability }: Database,
  initialTransform: DockerfileTransform = (dockerfile) => dockerfile,
) {
  let app: PublishedApp;
  let address = '';
  let nextRow = 1;
  const acknowledged: number[] = [];

  const container = () => `${app.project}-db-1`;
  const inDatabase = (node: NodeName, ...argv: string[]) =>
    must(node, 'docker', 'exec', container(), ...argv);
  const query = (node: NodeName, sql: string) => inDatabase(node, ...client(address, sql));

  /** Returns the role of each node's member, as reported by the peer on `observer`. */
  async function members(observer: NodeName): Promise<Map<NodeName, string | undefined>> {
    const { stdout } = await covey(observer, 'app', 'show', app.name, '--json');
    const { balanced } = appSchema.parse(JSON.parse(stdout)).app;
    return new Map(balanced.map(({ node, members: [member] }) => [node, member?.role]));
  }

  /** Waits until the line for a node's member in `covey app show` contains the text. */
  const waitForMemberStatus = (node: NodeName, text: string) =>
    eventually(
      () => covey('node1', 'app', 'show', app.name),
      ({ stdout }) => stdout.split('\n').some((line) => line.startsWith(node) && line.includes(text)),
      LONG_TIMEOUT_MS,
      1_000,
    );

  /** Waits until there is one leader and two up-to-date replicas. Returns the leader's node. */
  async function waitUntilHealthy(): Promise<NodeName> {
    const found = await eventually(
      () => members('node1'),
      (all) => [...all.values()].toSorted().join() === 'leader,replica,replica',
      LONG_TIMEOUT_MS,
      1_000,
    );
    return [...found].find(([, role]) => role === 'leader')?.[0] as NodeName;
  }

  /** Starts a client on a node that inserts rows until `end` is called. */
  async function startWriter(node: NodeName) {
    const image = await must(node, 'docker', 'inspect', '--format', '{{.Image}}', container());
    await runOn(node, ['tee', '/run/writer.py'], {
      input: await readFile(new URL('writer.py', import.meta.url), 'utf8'),
    });
    await must(node, 'docker', 'rm', '-f', WRITER);
    const run = ['docker', 'run', '--detach', '--name', WRITER];
    // Clear the image's compose labels, or covey would stop this container as part of the app.
    const labels = ['--label', 'com.docker.compose.project=', '--label', 'com.docker.compose.service='];
    const program = ['--volume', '/run/writer.py:/writer.py:ro', '--entrypoint', 'python3', image.trim()];
    await must(node, ...run, ...labels, ...program, '/writer.py', address, String(nextRow));
    nextRow += 10_000_000;
    const count = async () => Number(await query(node, 'SELECT count(*) FROM numbers').catch(() => 0));
    return {
      /** Resolves once `ROWS` more rows exist. */
      waitForRows: async () => {
        const before = await eventually(count, (rows) => rows > 0, LONG_TIMEOUT_MS, 500);
        await eventually(count, (rows) => rows >= before + ROWS, LONG_TIMEOUT_MS, 500);
      },
      end: async () => {
        await must(node, 'docker', 'stop', '--time', '60', WRITER);
        const output = await must(node, 'docker', 'logs', WRITER);
        await must(node, 'docker', 'rm', WRITER);
        const { rows, longest } = z
          .object({ rows: z.array(z.number()), longest: z.number() })
          .parse(JSON.parse(output));
        // With fewer rows, the test would be meaningless.
        expect(rows.length).toBeGreaterThan(ROWS);
        acknowledged.push(...rows);
        return { rows: rows.length, longest };
      },
    };
  }

  async function expectNothingLost(): Promise<void> {
    const stored = new Set((await query('node1', 'SELECT id FROM numbers')).split('\n').map(Number));
    expect(acknowledged.filter((row) => !stored.has(row))).toEqual([]);
  }

  async function publish(transform: DockerfileTransform): Promise<void> {
    const directory = await mkdtemp(join(tmpdir(), 'covey-database-'));
    try {
      await cp(`examples/${example}`, directory, { recursive: true });
      const file = join(directory, image, 'Dockerfile');
      await writeFile(file, transform(await readFile(file, 'utf8')));
      const published = await lab.publish(directory, name);
      app = { ...identify(published.http, 'master'), ...published };
    } finally {
      await rm(directory, { recursive: true });
    }
  }

  /** Runs a program in a member with `covey exec`, as an operator would, and returns its output. */
  async function exec(argv: readonly string[], input = ''): Promise<string> {
    const all = ['covey', 'exec', app.name, 'db', '--', ...argv];
    const { exitCode, stdout, stderr } = await runOn('node1', all, { input });
    if (exitCode !== 0)
      throw new Error(`${argv.join(' ')} exited with status ${exitCode}: ${stdout}${stderr}`);
    return stdout;
  }

  /**
   * Removes the app, its snapshots and its Consul keys. If the keys remained, new members would
   * wait for the old members that had the data.
   */
  async function removeAll(): Promise<void> {
    await destroy(app.http);
    await dropSnapshots(app);
    await must('node1', 'consul', 'kv', 'delete', '-recurse', `service/${name}/`);
  }

  beforeAll(async () => {
    await publish(initialTransform);
    await removeAll();
    const set = ['covey', 'secret', 'set', app.http, '--branch', 'master'];
    expect(await runOn('node1', [...set, 'consul-token', '--consul', name])).toMatchObject({ exitCode: 0 });
    expect(await runOn('node1', [...set, 'password'], { input: 'Sesame' })).toMatchObject({ exitCode: 0 });
    await deploy('node3', app.http, '--master', MASTER);
    await waitUntilHealthy();
    address = addressOf((await exec(['database', 'shop'])).trim());
    await query('node2', 'CREATE TABLE numbers (id bigint PRIMARY KEY)');
  }, 2 * LONG_TIMEOUT_MS);
  afterAll(async () => {
    for (const node of NODES) {
      await lab.start(node);
      await must(node, 'docker', 'rm', '-f', WRITER);
    }
    await waitUntilIdle([app]);
    await removeAll();
  }, LONG_TIMEOUT_MS);

  it.each(Object.entries(durability))('flushes commits to disk: %s returns %s', async (sql, value) => {
    expect((await query('node1', sql)).trim()).toBe(value);
  });

  return {
    app: () => app,
    container,
    publish,
    removeAll,
    exec,
    query,
    members,
    waitForMemberStatus,
    waitUntilHealthy,
    startWriter,
    expectNothingLost,
  };
}

interface ClientOptions {
  secrets: Record<string, string>;
  /** The example's alternative compose file. */
  composeFile?: string;
}

/** Deploys an example that uses the database on node1, and removes it when the test has finished. */
export async function deployClient(
  example: string,
  { secrets, composeFile }: ClientOptions,
): Promise<PublishedApp> {
  const directory = await mkdtemp(join(tmpdir(), 'covey-database-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  await cp(`examples/${example}`, directory, { recursive: true });
  if (composeFile) await rename(join(directory, composeFile), join(directory, 'docker-compose.yml'));
  const published = await lab.publish(directory, `client-${example}`);
  const client = { ...identify(published.http, 'master'), ...published };
  onTestFinished(async () => {
    await destroy(client.http);
    await dropSnapshots(client);
  }, LONG_TIMEOUT_MS);
  for (const [name, input] of Object.entries(secrets)) {
    const set = ['covey', 'secret', 'set', client.http, name, '--branch', 'master', '--trim'];
    expect(await runOn('node1', set, { input })).toMatchObject({ exitCode: 0 });
  }
  await deploy('node1', client.http, '--master', 'node1');
  return client;
}

type Cluster = ReturnType<typeof useDatabaseCluster>;

/**
 * Injects a fault on the leader's node while another node inserts rows, and removes the fault once
 * a new leader accepts writes. Checks that no row is lost, and returns a summary for the log.
 */
async function surviveLeaderFault(
  { waitUntilHealthy, members, startWriter, expectNothingLost }: Cluster,
  { strike, repair }: Fault,
  choose: (others: NodeName[]) => NodeName,
): Promise<string> {
  const leader = await waitUntilHealthy();
  const other = choose(NODES.filter((node) => node !== leader));
  const roles = { old: leader, next: leader, third: other };
  const writer = await startWriter(other);
  await writer.waitForRows();
  await strike(roles);
  try {
    await eventually(
      () => members(other),
      (all) => [...all].some(([node, role]) => node !== leader && role === 'leader'),
      LONG_TIMEOUT_MS,
    );
    await writer.waitForRows();
  } finally {
    await repair(roles);
  }
  await waitUntilHealthy();
  const { rows, longest } = await writer.end();
  await expectNothingLost();
  return `${rows} rows, the longest time without one ${longest} ms`;
}

/**
 * Declares a test that pauses the leader's container. Its machine still responds, so Consul must
 * wait for the lease to expire, and the member resumes in the belief that it is the leader.
 */
export function testHungLeader(cluster: Cluster) {
  it('loses no acknowledged row if the leader hangs and then resumes', {
    timeout: LONG_TIMEOUT_MS,
  }, async () => {
    const hang: Fault = {
      strike: ({ old }) => must(old, 'docker', 'pause', cluster.container()),
      repair: ({ old }) => must(old, 'docker', 'unpause', cluster.container()),
    };
    console.log(`it hangs: ${await surviveLeaderFault(cluster, hang, ([other = MASTER]) => other)}`);
  });
}

/** Declares a test that a redeploy under load loses no row. */
export function testRollingDeploy({ app, waitUntilHealthy, startWriter, expectNothingLost }: Cluster) {
  it('a deploy replaces the members one by one, the leader last, and loses no row', {
    timeout: LONG_TIMEOUT_MS,
  }, async () => {
    const leader = await waitUntilHealthy();
    const writer = await startWriter('node3');
    await writer.waitForRows();
    const { stdout } = await deploy('node2', app().http, '--master', MASTER, '--verbose');
    const started = [...stdout.matchAll(/ (node\d) +start db +done| (node\d) +start the containers +done/g)];
    expect(started.map(([, one, other]) => one ?? other).at(-1)).toBe(leader);
    await waitUntilHealthy();
    await writer.waitForRows();
    const { rows, longest } = await writer.end();
    console.log(`deployed: ${rows} rows, the longest time without one ${longest} ms`);
    await expectNothingLost();
  });
}

/** Declares tests that no acknowledged row is lost when the leader's node fails. */
export function testLeaderFaults(cluster: Cluster, rounds = ROUNDS) {
  const random = seededRandom(SEED);
  const pick = <T>(all: readonly T[]): T => all[Math.floor(random() * all.length)] as T;

  it.each(Array.from({ length: rounds }, (_, round) => round + 1))(
    `loses no acknowledged row if the leader's node fails (seed ${SEED}, round %i)`,
    { timeout: 2 * LONG_TIMEOUT_MS },
    async (round) => {
      // The first rounds use each fault once.
      const fault =
        (Object.keys(LEADER_FAULTS)[round - 1] as LeaderFault | undefined) ??
        pick(Object.keys(LEADER_FAULTS) as LeaderFault[]);
      console.log(
        `round ${round}, ${fault}: ${await surviveLeaderFault(cluster, LEADER_FAULTS[fault], pick)}`,
      );
    },
  );
}
