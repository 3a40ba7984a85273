import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import * as lab from '../../../lab/lab.ts';
import { identify } from '../../../src/app/identity.ts';
import { seeded } from '../../support/gossip-simulation.ts';
import { FAULTS, type Fault } from '../moves.ts';
import {
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type NodeName,
  on,
  type PublishedApp,
} from '../support.ts';

const SEED = Number(process.env.COVEY_SEED ?? Date.now() % 100_000);
const ROUNDS = Number(process.env.COVEY_ROUNDS ?? 3);
/** For a machine that has much else to do, in milliseconds. */
const GENEROUS = 600_000;
/** So many rows are acknowledged before something strikes, and once there is a new leader. */
const ROWS = 200;
const WRITER = 'covey-test-writer';
/** Of the app, whoever leads the database. */
export const MASTER = 'node1';

/** What befalls the node that leads. */
const LOSSES = {
  'its machine is off': FAULTS['the machine of the old master is off'],
  'it is cut off': FAULTS['the new master is cut off'],
  'its disk is full': FAULTS['the disk of the new master is full'],
} as const;
type Loss = keyof typeof LOSSES;

/** One of the examples of databases on several nodes. */
export interface Database {
  example: string;
  /** Folder of its image. */
  image: string;
  /** App in the lab, and its place in Consul. */
  name: string;
  /** Of the database `shop`, by what the command `database` has printed. */
  address(printed: string): string;
  /** A command that runs SQL at such an address, and prints rows without more. */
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

/** What stands in the Dockerfile of the members in place of what the example has. */
export type Recipe = (dockerfile: string) => string;
export const onForky: Recipe = (dockerfile) => dockerfile.replace('debian:trixie', 'debian:forky');

/** A database of the lab, from the first deploy to the last test of a file. */
export function clustered(
  { example, image, name, address: addressOf, client, durability }: Database,
  first: Recipe = (dockerfile) => dockerfile,
) {
  let app: PublishedApp;
  let address = '';
  let next = 1;
  const acknowledged: number[] = [];

  const container = () => `${app.project}-db-1`;
  const inDatabase = (node: NodeName, ...argv: string[]) =>
    must(node, 'docker', 'exec', container(), ...argv);
  const query = (node: NodeName, sql: string) => inDatabase(node, ...client(address, sql));

  /** What the members do, as a node's peer says. */
  async function members(asked: NodeName): Promise<Map<NodeName, string | undefined>> {
    const { stdout } = await covey(asked, 'app', app.name, '--json');
    const { balanced } = appSchema.parse(JSON.parse(stdout)).app;
    return new Map(balanced.map(({ node, members: [member] }) => [node, member?.role]));
  }

  /** Waits until `covey app` says that of a node's member. */
  const says = (node: NodeName, text: string) =>
    eventually(
      () => covey('node1', 'app', app.name),
      ({ stdout }) => stdout.split('\n').some((line) => line.startsWith(node) && line.includes(text)),
      GENEROUS,
      1_000,
    );

  /** All of them are there, and each of the others would lose nothing. Who leads. */
  async function whole(): Promise<NodeName> {
    const found = await eventually(
      () => members('node1'),
      (all) => [...all.values()].toSorted().join() === 'leader,replica,replica',
      GENEROUS,
      1_000,
    );
    return [...found].find(([, role]) => role === 'leader')?.[0] as NodeName;
  }

  /** Writes on that node until it is told to stop. */
  async function writing(node: NodeName) {
    const image = await must(node, 'docker', 'inspect', '--format', '{{.Image}}', container());
    await on(node, ['tee', '/run/writer.py'], {
      input: await readFile(new URL('writer.py', import.meta.url), 'utf8'),
    });
    await must(node, 'docker', 'rm', '-f', WRITER);
    const run = ['docker', 'run', '--detach', '--name', WRITER];
    // The image says that it is the app's, and covey would end what else there is of that.
    const labels = ['--label', 'com.docker.compose.project=', '--label', 'com.docker.compose.service='];
    const program = ['--volume', '/run/writer.py:/writer.py:ro', '--entrypoint', 'python3', image.trim()];
    await must(node, ...run, ...labels, ...program, '/writer.py', address, String(next));
    next += 10_000_000;
    const count = async () => Number(await query(node, 'SELECT count(*) FROM numbers').catch(() => 0));
    return {
      /** Resolves when so many more are there. */
      more: async () => {
        const before = await eventually(count, (rows) => rows > 0, GENEROUS, 500);
        await eventually(count, (rows) => rows >= before + ROWS, GENEROUS, 500);
      },
      end: async () => {
        await must(node, 'docker', 'stop', '--time', '60', WRITER);
        const said = await must(node, 'docker', 'logs', WRITER);
        await must(node, 'docker', 'rm', WRITER);
        const { rows, longest } = z
          .object({ rows: z.array(z.number()), longest: z.number() })
          .parse(JSON.parse(said));
        // Else nothing was shown.
        expect(rows.length).toBeGreaterThan(ROWS);
        acknowledged.push(...rows);
        return { rows: rows.length, longest };
      },
    };
  }

  async function expectNothingLost(): Promise<void> {
    const there = new Set((await query('node1', 'SELECT id FROM numbers')).split('\n').map(Number));
    expect(acknowledged.filter((row) => !there.has(row))).toEqual([]);
  }

  async function publish(recipe: Recipe): Promise<void> {
    const folder = await mkdtemp(join(tmpdir(), 'covey-database-'));
    try {
      await cp(`examples/${example}`, folder, { recursive: true });
      const file = join(folder, image, 'Dockerfile');
      await writeFile(file, recipe(await readFile(file, 'utf8')));
      const published = await lab.publish(folder, name);
      app = { ...identify(published.http, 'master'), ...published };
    } finally {
      await rm(folder, { recursive: true });
    }
  }

  /** As an operator does it, with a program of the members; what it prints. */
  async function exec(argv: readonly string[], input = ''): Promise<string> {
    const all = ['covey', 'exec', app.name, '--service', 'db', '--', ...argv];
    const { exitCode, stdout, stderr } = await on('node1', all, { input });
    if (exitCode !== 0) throw new Error(`${argv.join(' ')} ended with ${exitCode}: ${stdout}${stderr}`);
    return stdout;
  }

  /** New members would wait for those that had the data. */
  async function removeAll(): Promise<void> {
    await destroy(app.http);
    await dropSnapshots(app);
    await must('node1', 'consul', 'kv', 'delete', '-recurse', `service/${name}/`);
  }

  beforeAll(async () => {
    await publish(first);
    await removeAll();
    const set = ['covey', 'secret', 'set', app.http, '--branch', 'master'];
    expect(await on('node1', [...set, 'consul-token', '--consul', name])).toMatchObject({ exitCode: 0 });
    expect(await on('node1', [...set, 'password'], { input: 'Sesame' })).toMatchObject({ exitCode: 0 });
    await deploy('node3', app.http, '--master', MASTER);
    await whole();
    address = addressOf((await exec(['database', 'shop'])).trim());
    await query('node2', 'CREATE TABLE numbers (id bigint PRIMARY KEY)');
  }, 2 * GENEROUS);
  afterAll(removeAll, GENEROUS);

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
    says,
    whole,
    writing,
    expectNothingLost,
  };
}

type Cluster = ReturnType<typeof clustered>;

/** Something befalls who leads while another node writes, and is mended once another one leads. */
async function outlast(
  { whole, members, writing, expectNothingLost }: Cluster,
  { strike, mend }: Fault,
  choose: (others: NodeName[]) => NodeName,
): Promise<string> {
  const leader = await whole();
  const other = choose(NODES.filter((node) => node !== leader));
  const roles = { old: leader, next: leader, third: other };
  const writer = await writing(other);
  await writer.more();
  await strike(roles);
  try {
    await eventually(
      () => members(other),
      (all) => [...all].some(([node, role]) => node !== leader && role === 'leader'),
      GENEROUS,
    );
    await writer.more();
  } finally {
    await mend(roles);
  }
  await whole();
  const { rows, longest } = await writer.end();
  await expectNothingLost();
  return `${rows} rows, the longest time without one ${longest} ms`;
}

/** Its machine answers, so Consul has to wait for the lease; and it wakes up as one that leads. */
export function outlastsHang(cluster: Cluster) {
  it('loses no acknowledged row with a leader that hangs, and wakes up', { timeout: GENEROUS }, async () => {
    const hang: Fault = {
      strike: ({ old }) => must(old, 'docker', 'pause', cluster.container()),
      mend: ({ old }) => must(old, 'docker', 'unpause', cluster.container()),
    };
    console.log(`it hangs: ${await outlast(cluster, hang, ([other = MASTER]) => other)}`);
  });
}

/** Tests that it loses nothing while it is deployed again. */
export function outlastsDeploy({ app, whole, writing, expectNothingLost }: Cluster) {
  it('a deploy changes the members one by one, who leads last', { timeout: GENEROUS }, async () => {
    const leader = await whole();
    const writer = await writing('node3');
    await writer.more();
    const { stdout } = await deploy('node2', app().http, '--master', MASTER);
    const started = [...stdout.matchAll(/ (node\d) +start db +done| (node\d) +start the containers +done/g)];
    expect(started.map(([, one, other]) => one ?? other).at(-1)).toBe(leader);
    await whole();
    await writer.more();
    const { rows, longest } = await writer.end();
    console.log(`deployed: ${rows} rows, the longest time without one ${longest} ms`);
    await expectNothingLost();
  });
}

/** Tests that it loses nothing, whatever befalls who leads. */
export function losesNothing(cluster: Cluster) {
  const random = seeded(SEED);
  const pick = <T>(all: readonly T[]): T => all[Math.floor(random() * all.length)] as T;

  it.each(Array.from({ length: ROUNDS }, (_, round) => round + 1))(
    `loses no acknowledged row with its leader, seed ${SEED}, round %i`,
    { timeout: 2 * GENEROUS },
    async (round) => {
      // The first ones are one of each.
      const loss =
        (Object.keys(LOSSES)[round - 1] as Loss | undefined) ?? pick(Object.keys(LOSSES) as Loss[]);
      console.log(`round ${round}, ${loss}: ${await outlast(cluster, LOSSES[loss], pick)}`);
    },
  );
}
