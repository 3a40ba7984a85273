import { expect } from 'vitest';
import * as lab from '../../lab/lab.ts';
import type { Roles } from './placement.ts';
import { covey, eventually, must, NODES, type PublishedApp, record } from './support.ts';

const STORE = '/var/lib/buttervolume';

/** Runs a `covey` command on a node and expects success. */
async function runCovey(node: string, ...args: string[]): Promise<string> {
  const { exitCode, stdout, stderr } = await covey(node, ...args);
  expect([args.join(' '), exitCode, stderr]).toEqual([args.join(' '), 0, '']);
  return stdout;
}

/** Expects that a node reports a record conflict at once, then restores the cached records to Consul. */
async function restoreRecords(app: PublishedApp, { third }: Roles): Promise<void> {
  expect(await covey(third, 'cluster', 'records')).toMatchObject({
    exitCode: 1,
    stdout: expect.stringContaining(app.name),
  });
  await runCovey(third, 'cluster', 'records', 'restore', '--yes');
  await eventually(
    () => record(app.name),
    (found) => found !== undefined,
  );
}

const swap = (app: PublishedApp, { old, next, third }: Roles) =>
  runCovey(third, 'app', 'deploy', app.http, 'master', '--master', next, '--replica', old, '--wait');

/**
 * Incidents that users or the environment cause for a running app, each followed by the recovery
 * from the manual. The app's master is `old` and its slave is `next`. Every acknowledged write must
 * survive.
 */
export const SITUATIONS = {
  'all records are deleted': async (app, roles) => {
    await must(roles.third, 'consul', 'kv', 'delete', '-recurse', 'app/');
    await restoreRecords(app, roles);
  },
  'Consul is restored from an older backup': async (app, roles) => {
    const backup = '/run/consul-backup';
    await must(roles.third, 'consul', 'snapshot', 'save', backup);
    await swap(app, roles);
    await must(roles.third, 'consul', 'snapshot', 'restore', backup);
    await restoreRecords(app, roles);
  },
  'a user runs `docker compose down -v`': async (app, { old, third }) => {
    const deployed = await record(app.name);
    const directory = `/deploy/${app.name}-${deployed?.deploy_id}`;
    await must(old, 'docker', 'compose', '--project-directory', directory, 'down', '--volumes');
    const snapshots = (await must(old, 'ls', `${STORE}/snapshots`))
      .split('\n')
      .filter((name) => name.startsWith(`${app.project}_data@`))
      .toSorted();
    await runCovey(
      third,
      'snapshot',
      'restore',
      app.name,
      '--snapshot',
      `${snapshots.at(-1)}`,
      '--yes',
      '--wait',
    );
  },
  'a container creates a subvolume': async (app, roles) => {
    const inner = `volumes/${app.project}_data/inner`;
    await must(roles.old, 'btrfs', 'subvolume', 'create', `${STORE}/${inner}`);
    await must(roles.old, 'sh', '-c', 'echo kept > "$1"', 'sh', `${STORE}/${inner}/text`);
    await swap(app, roles);
    expect(await must(roles.next, 'cat', `${STORE}/${inner}/text`)).toBe('kept\n');
    await must(roles.next, 'rm', '-r', `${STORE}/${inner}`);
  },
  'all nodes lose power at once': async () => {
    await Promise.all(NODES.map((node) => lab.kill(node)));
    await Promise.all(NODES.map((node) => lab.start(node)));
  },
} satisfies Record<string, (app: PublishedApp, roles: Roles) => Promise<void>>;

export type SituationName = keyof typeof SITUATIONS;
