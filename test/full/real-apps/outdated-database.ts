import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { projectOf } from '../../../src/app/identity.ts';
import { arm, disarm } from '../../e2e/fault-injection.ts';
import { eventually, must, NODES, runOn } from '../../e2e/support.ts';
import { fetchPage, type Laptop } from '../../e2e/up/laptop.ts';
import { browser } from '../../real-apps/browser.ts';
import { GATEWAY } from '../../real-apps/client.ts';
import { type Deployment, FIRST_PLACEMENT, useDeployment } from '../../real-apps/deployment.ts';
import { loadImage } from '../../real-apps/images.ts';
import { failoverProblems, replicatedAt, restoreNode } from '../../real-apps/life-cycle.ts';
import { MINIFLUX_HOST, minifluxClient } from '../../real-apps/miniflux/client.ts';

export const NAME = 'upgraded';
export const PROJECT = projectOf(NAME);
export const BALLAST_ROWS = 20_000;

const psql = (query: string) => ['psql', '-At', '-U', 'reader', '-c', query];

/** The command that prints `MAJOR VERSION|BALLAST ROWS` in the database's container. */
export const PRINT_FACTS = psql(
  "SELECT current_setting('server_version_num')::int / 10000, count(*) FROM ballast",
);

/** Reads the record on the gateway, because the other nodes may be off. */
const placement = async (): Promise<{ master: string; slave: string }> =>
  JSON.parse(await must(GATEWAY, 'consul', 'kv', 'get', `app/${NAME}`));

const inDatabase = async (argv: string[]) =>
  (await must((await placement()).master, 'docker', 'exec', `${PROJECT}-db-1`, ...argv)).trim();

/** Gives the calling test file Miniflux on PostgreSQL 15, and a compose file that now names version 17. */
export function useOutdatedDatabase(): Deployment {
  const reader = useDeployment('miniflux', NAME);
  beforeAll(async () => {
    await loadImage('postgres-15');
    const revert = await reader.editService('db', { image: 'postgres:15-covey-lab' });
    await reader.covey('up', '--domain', MINIFLUX_HOST, ...FIRST_PLACEMENT);
    await fetchPage(GATEWAY, MINIFLUX_HOST, '/healthcheck');
    reader.connect(await minifluxClient(await browser(MINIFLUX_HOST)));
    await inDatabase(
      psql(`CREATE TABLE ballast AS SELECT md5(n::text) FROM generate_series(1, ${BALLAST_ROWS}) n`),
    );
    await reader.traffic.write();
    await revert();
  }, 900_000);
  afterAll(() => Promise.all(NODES.map(disarm)));
  return reader;
}

/** Waits until the operation is over, and checks that this version serves every acknowledged row. */
export async function expectServing(reader: Deployment, major: number): Promise<void> {
  const pending = `consul kv get -keys covey/journal/ | grep -c '/${NAME}$' || true`;
  await eventually(
    () => must(GATEWAY, 'sh', '-c', pending),
    (count) => count.trim() === '0',
    180_000,
    500,
  );
  await eventually(reader.traffic.write, () => true, 120_000, 500);
  expect((await reader.traffic.audit()).filter(({ isStored }) => !isStored)).toEqual([]);
  expect(await inDatabase(PRINT_FACTS)).toBe(`${major}|${BALLAST_ROWS}`);
  const leftovers = `docker ps -aq --filter name=covey-database; ls -d /var/lib/buttervolume/volumes/${PROJECT}_*/.covey-*`;
  expect((await runOn((await placement()).master, ['sh', '-c', leftovers])).stdout).toBe('');
}

/** Runs an operation under traffic, and returns the failed requests. No response may lack a row. */
export async function underTraffic(reader: Deployment, operation: () => Promise<unknown>): Promise<string[]> {
  const { failures } = await reader.traffic.during(operation);
  expect(failures.filter((failure) => /did not return the acknowledged/.test(failure))).toEqual([]);
  return failures;
}

/** Returns the major version of the data in the replica's newest snapshot. */
export async function versionOfReplica(): Promise<string> {
  const script = `cat "$(ls -d /var/lib/buttervolume/snapshots/${PROJECT}_database@* | tail -n 1)/PG_VERSION"`;
  return (await must((await placement()).slave, 'sh', '-c', script)).trim();
}

/** A fault at a point of the master's peer, or of the coordinator's. `strike` runs while the peer waits there. */
export interface Fault {
  point: string;
  mode?: 'fail' | 'kill';
  strike?(node: string, up: ReturnType<Laptop['attempt']>): Promise<unknown>;
}

/** Runs the upgrade under traffic with a fault, and checks that it fails and that version 15 has every row. */
export async function expectUndone(reader: Deployment, fault: Fault): Promise<void> {
  const { master } = await placement();
  const at = fault.point.startsWith('end:') ? GATEWAY : master;
  const point = await arm(at, fault.point.replace('MASTER', master), fault.mode ?? 'wait');
  await underTraffic(reader, async () => {
    const up = reader.laptop.attempt(NAME, ['up', '--yes']);
    await point.reached();
    try {
      await fault.strike?.(master, up);
    } finally {
      await point.release();
    }
    const { exitCode, all } = await up;
    expect(exitCode, all).not.toBe(0);
  });
  await expectServing(reader, 15);
}

/** Waits until the replica has every write so far, and the app would fail over. */
export async function waitForReplica(): Promise<void> {
  const startedAt = Date.now();
  const isReplicated = async () =>
    (await replicatedAt(NAME)) > startedAt && (await failoverProblems(NAME)).length === 0;
  await eventually(isReplicated, Boolean, 150_000, 1_000);
}

/**
 * Starts a command once every write is replicated, and returns when it waits at a point of the master's
 * peer. Neither the master nor the replica is then the gateway, to which the test is connected.
 */
export async function pauseAt(reader: Deployment, pointName: string, ...args: string[]) {
  const before = await placement();
  if ([before.master, before.slave].includes(GATEWAY)) {
    const [to, replica] = before.master === 'node1' ? ['node2', 'node1'] : ['node1', 'node2'];
    await reader.covey('move', NAME, '--to', to, '--replica', replica, '--yes', '--wait');
  }
  await waitForReplica();
  const { master, slave } = await placement();
  const point = await arm(master, pointName, 'wait');
  const command = reader.laptop.attempt(NAME, [...args, '--yes']);
  await point.reached();
  return { master, slave, point, command };
}

/** Cuts the master's power while a command waits at a point of its peer, and waits for the failover. */
export async function loseMasterAt(reader: Deployment, pointName: string, ...args: string[]): Promise<void> {
  const { master, command } = await pauseAt(reader, pointName, ...args);
  onTestFinished(() => restoreNode(master, NAME), 240_000);
  await lab.kill(master);
  await command;
  await eventually(placement, (current) => current.master !== master, 180_000, 1_000);
  await eventually(() => reader.client.read(AbortSignal.timeout(5_000)), Boolean, 120_000);
}
