import { expect } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { resourcesOn } from '../placement.ts';
import {
  covey,
  eventually,
  must,
  NODES,
  type NodeName,
  type PublishedApp,
  record,
  requestVia,
  runOn,
} from '../support.ts';

const VOLUMES = '/var/lib/buttervolume/volumes';
const RETENTION = '1h:1d:1w:4w:1y';

export interface AcceptanceApp extends PublishedApp {
  host: string;
  /** Set for an app from `covey up`, whose site has only HTTPS. */
  ca?: string;
}

/** An app from `covey app deploy` has one Consul check for `http://` and one for `https://`. */
const checkCountOf = ({ ca }: AcceptanceApp): number => (ca ? 1 : 2);
const replicationIntervalMsOf = ({ ca }: AcceptanceApp): number => (ca ? 30_000 : 3_600_000);

export const requestPage = (
  { host, ca }: AcceptanceApp,
  node: string,
  path: string,
  form?: Record<string, string>,
) => requestVia(node, { host, path, ...(ca && { ca }), ...(form && { form }) });

/**
 * Allows for cleanup that is still in progress just after the commit, but is too short for the
 * reconciliation that each node runs every minute.
 */
const CLEANUP_TIMEOUT_MS = 20_000;

/** An app's expected placement, release and data. Without `notes`, it has no volumes. */
export interface ExpectedState {
  master: NodeName;
  slave: NodeName | null;
  release: string;
  commit: string;
  notes: string | undefined;
}

/**
 * Checks the record, every node, the served pages and the schedules. If `expected` is undefined,
 * checks that nothing of the app remains.
 */
export async function expectEverywhere(
  app: AcceptanceApp,
  expected: ExpectedState | undefined,
): Promise<void> {
  const current = await record(app.name);
  const volumes = expected?.notes === undefined ? [] : [`${app.project}_data`];
  if (!expected) expect(current).toBeUndefined();
  else {
    const { master, slave, commit } = expected;
    expect(current).toMatchObject({ master, slave, commit, volumes, ip: await lab.address(master) });
  }
  await Promise.all(
    NODES.map((node) =>
      eventually(
        () => inspectNode(app, node, expected !== undefined),
        (found) =>
          JSON.stringify(found) === JSON.stringify(expectedOn(app, node, expected, current?.deploy_id)),
        CLEANUP_TIMEOUT_MS,
      ).catch(async () => {
        expect([node, await inspectNode(app, node, expected !== undefined)]).toEqual([
          node,
          expectedOn(app, node, expected, current?.deploy_id),
        ]);
      }),
    ),
  );
  await expectSchedules(app, expected, volumes);
  expect((await runOn('node1', ['consul', 'kv', 'get', `covey/journal/${app.name}`])).stdout).toBe('');
}

/**
 * Returns the app's resources on a node, and the responses that a client gets through that node.
 */
async function inspectNode(app: AcceptanceApp, node: NodeName, exists: boolean) {
  const { containers, staging, releaseDirs } = await resourcesOn(app, node);
  const commitOf = (directory: string) =>
    must(node, 'git', '-C', `/deploy/${directory}`, 'rev-parse', 'HEAD');
  const commits = (await Promise.all(releaseDirs.map(commitOf))).map((commit) => commit.trim());
  const volumes = (await must(node, 'ls', '-A', VOLUMES))
    .split('\n')
    .filter((it) => it.includes(app.project));
  const agent = async (endpoint: string) =>
    Object.values(JSON.parse(await must(node, 'consul-api', `agent/${endpoint}`)));
  const services = (await agent('services')) as { Service: string }[];
  const checks = (await agent('checks')) as { ServiceName: string }[];
  // A host without a site has no certificate.
  const client = exists ? app : { ...app, ca: undefined };
  const page = await requestPage(client, node, '/release');
  const notes = await requestPage(client, node, '/notes');
  return {
    containers,
    staging,
    releaseDirs,
    commits,
    volumes,
    data: await Promise.all(volumes.map((volume) => notesIn(node, volume))),
    services: services.filter(({ Service }) => Service === app.name).length,
    checks: checks.filter(({ ServiceName }) => ServiceName === app.name).length,
    release: page.status === 200 ? page.body : page.status,
    notes: notes.status === 200 ? notes.body : notes.status,
  };
}

function expectedOn(
  app: AcceptanceApp,
  node: NodeName,
  expected: ExpectedState | undefined,
  deployId: unknown,
) {
  const isMaster = node === expected?.master;
  const hasDirectory = isMaster || (expected !== undefined && node === expected.slave);
  const hasData = isMaster && expected.notes !== undefined;
  return {
    containers: isMaster ? 1 : 0,
    staging: [],
    releaseDirs: hasDirectory ? [`${app.name}-${deployId}`] : [],
    commits: hasDirectory ? [expected.commit] : [],
    volumes: hasData ? [`${app.project}_data`] : [],
    data: hasData ? [expected.notes] : [],
    services: isMaster ? 1 : 0,
    checks: isMaster ? checkCountOf(app) : 0,
    release: expected ? `${expected.release}\n` : 503,
    notes: expected ? (expected.notes ?? '') : 503,
  };
}

/**
 * Checks that purges are scheduled on the master and the slave only, and that each volume is
 * replicated to the slave.
 */
async function expectSchedules(
  app: AcceptanceApp,
  expected: ExpectedState | undefined,
  volumes: readonly string[],
): Promise<void> {
  if (!expected) return expectNoSchedules(app);
  const { master, slave } = expected;
  const purging = [master, ...(slave ? [slave] : [])].sort();
  const retention = volumes.flatMap((volume) =>
    purging.map((node) => ({ volume, node, pattern: RETENTION, remove: [] })),
  );
  await eventually(
    async () => (await volumeRows(app, '--retention')).map(pick(['volume', 'node', 'pattern', 'remove'])),
    (found) => JSON.stringify(found) === JSON.stringify(retention),
  );
  for (const node of purging)
    for (const volume of volumes)
      await eventually(
        async () => JSON.parse(await must(node, 'cat', '/var/lib/covey/purges.json')) as object,
        (due) => volume in due,
      );
  const scheduled = volumes.map((volume) => ({
    volume,
    master,
    slave: slave ?? '',
    intervalMs: slave ? replicationIntervalMsOf(app) : 0,
  }));
  expect((await volumeRows(app)).map(pick(['volume', 'master', 'slave', 'intervalMs']))).toEqual(scheduled);
}

async function expectNoSchedules({ name }: PublishedApp): Promise<void> {
  const { exitCode, stdout } = await covey('node1', 'volume', 'list', '--retention', '--json');
  expect([exitCode, stdout.includes(name)]).toEqual([0, false]);
}

async function volumeRows(app: AcceptanceApp, ...options: string[]): Promise<Record<string, unknown>[]> {
  const { stdout } = await covey('node1', 'volume', 'list', app.name, ...options, '--json');
  const { volumes, retention } = JSON.parse(stdout) as Record<string, Record<string, unknown>[]>;
  return (options.length > 0 ? retention : volumes) ?? [];
}

const pick = (keys: readonly string[]) => (row: Record<string, unknown>) =>
  Object.fromEntries(keys.map((key) => [key, row[key]]));

/** Reads the notes in a live volume. The file is missing until the first note is written. */
const notesIn = (node: NodeName, volume: string) =>
  must(node, 'sh', '-c', '[ ! -e "$1" ] || cat "$1"', 'sh', `${VOLUMES}/${volume}/notes`);
