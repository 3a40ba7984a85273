import { expect } from 'vitest';
import { releaseDirectoryName } from '../../src/lib/release-names.ts';
import { records } from './consul-keys.ts';
import {
  eventually,
  mustAll,
  NODES,
  type NodeName,
  type PublishedApp,
  record,
  requestVia,
} from './support.ts';

/** The roles in a move: the app moves from `old` to `next`, and `third` coordinates. */
export interface Roles {
  old: NodeName;
  next: NodeName;
  third: NodeName;
}

type Named = Pick<PublishedApp, 'name' | 'project'>;

/** Lists the resources of all apps on a node. */
async function listResources(node: NodeName) {
  const [containers = '', volumes = '', snapshots = '', directories = '', services = ''] = await mustAll(
    node,
    "docker ps --all --format '{{.Names}}'",
    'ls -A /var/lib/buttervolume/volumes',
    'ls -A /var/lib/buttervolume/snapshots',
    'ls -A /deploy',
    'consul-api agent/services',
  );
  const lines = (text: string) => text.split('\n');
  return {
    containers: lines(containers),
    volumes: lines(volumes),
    snapshots: lines(snapshots),
    releaseDirs: lines(directories),
    services,
  };
}

function resourcesOfApp(app: Named, all: Awaited<ReturnType<typeof listResources>>) {
  const isOfProject = (name: string) => name.includes(app.project);
  return {
    containers: all.containers.filter(isOfProject).length,
    volumes: all.volumes.filter(isOfProject).length,
    snapshots: all.snapshots.some(isOfProject),
    /** The leftovers of interrupted transfers. */
    staging: all.snapshots.filter((name) => name.startsWith('.')),
    releaseDirs: all.releaseDirs.filter((name) => name.includes(app.name)),
    registered: all.services.includes(app.name),
  };
}

/** Returns a summary of an app's resources on a node. */
export const resourcesOn = async (app: PublishedApp, node: NodeName) =>
  resourcesOfApp(app, await listResources(node));

/** Adds a line to the app's notes. */
export async function postNote(node: NodeName, host: string, text: string): Promise<void> {
  expect((await requestVia(node, { host, path: '/notes', form: { text } })).status).toBe(201);
}

/**
 * Checks that only the record's master runs the app, and that each node has only the resources of
 * its role. Waits for any cleanup in progress.
 */
export const expectRoles = (app: PublishedApp, containers = 1): Promise<void> =>
  expectAllRoles([app], 60_000, containers);

/** Like `expectRoles`, for several apps. */
export async function expectAllRoles(
  apps: readonly Named[],
  timeoutMs: number,
  containers = 1,
): Promise<void> {
  const all = await records();
  const expectedOn = (node: NodeName) =>
    apps.map(({ name }) => {
      const current = all.get(name);
      const isMaster = node === current?.master;
      return {
        name,
        containers: isMaster ? containers : 0,
        volumes: isMaster ? 1 : 0,
        staging: [],
        releaseDirs:
          isMaster || node === current?.slave ? [releaseDirectoryName(name, `${current?.deploy_id}`)] : [],
        registered: isMaster,
      };
    });
  const expectOn = async (node: NodeName): Promise<void> => {
    const expected = expectedOn(node).map((each) => JSON.stringify(each));
    await eventually(
      async () => {
        const resources = await listResources(node);
        const found = apps.map((app) => {
          const { snapshots: _, ...rest } = resourcesOfApp(app, resources);
          return JSON.stringify({ name: app.name, ...rest });
        });
        return { node, other: found.filter((each, index) => each !== expected[index]) };
      },
      ({ other }) => other.length === 0,
      timeoutMs,
      500,
    );
  };
  await Promise.all(NODES.map(expectOn));
}

/**
 * Checks the app's placement, that it serves these notes through every node, and that each node has
 * only the resources of its role.
 */
export async function expectAt(
  app: PublishedApp,
  host: string,
  expected: { master: NodeName; slave: NodeName | null; notes: readonly string[] },
): Promise<void> {
  const { master, slave, notes } = expected;
  expect(await record(app.name)).toMatchObject({ master, slave });
  for (const node of NODES) {
    const page = await requestVia(node, { host, path: '/notes' });
    expect([page.status, page.body]).toEqual([200, notes.map((note) => `text=${note}\n`).join('')]);
  }
  await expectRoles(app);
}
