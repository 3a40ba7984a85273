// Every fault of the conversion from PostgreSQL 15 to 17: `npm run test:faults -- --of conversion`.
// The tests run in order, on one app.
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { namedAppSource } from '../../../src/app/identity.ts';
import { disarm } from '../../e2e/fault-injection.ts';
import { waitForPeer } from '../../e2e/peer-settings.ts';
import { destroy, must, NODES } from '../../e2e/support.ts';
import { GATEWAY, PASSWORD } from '../../real-apps/client.ts';
import {
  BALLAST_ROWS,
  expectServing,
  expectUndone,
  type Fault,
  loseMasterAt,
  NAME,
  PRINT_FACTS,
  PROJECT,
  pauseAt,
  useOutdatedDatabase,
  versionOfReplica,
  waitForReplica,
} from './outdated-database.ts';

const reader = useOutdatedDatabase();

const helper = (role: 'old' | 'new') => `covey-database-${role}-${PROJECT}`;
const inHelper =
  (role: 'old' | 'new', ...argv: string[]) =>
  (node: string) =>
    must(node, 'docker', 'exec', '--user', '999', helper(role), ...argv);
const killServer = (directory: string) => ['sh', '-c', `kill -9 "$(head -n 1 ${directory}/postmaster.pid)"`];
const FILLER = '/var/lib/buttervolume/filler';

const FAULTS: Record<string, Fault> = {
  'the step fails before it starts': { point: 'run:convert', mode: 'fail' },
  'the step fails while the roles are copied': { point: 'convert:roles', mode: 'fail' },
  'the step fails after the files are replaced': { point: 'convert:sync', mode: 'fail' },
  'the new release does not become healthy': { point: 'run:health', mode: 'fail' },
  "the master's peer is killed after the snapshot": { point: 'convert:start', mode: 'kill' },
  "the master's peer is killed during the dump": { point: 'convert:data', mode: 'kill' },
  "the master's peer is killed before the files are replaced": { point: 'convert:install', mode: 'kill' },
  "the master's peer is killed after the files are replaced": { point: 'convert:sync', mode: 'kill' },
  "the master's peer is killed after the new version has started": { point: 'ran:start', mode: 'kill' },
  'the coordinator is killed during the conversion': {
    point: 'convert:indexes',
    strike: () => must(GATEWAY, 'sh', '-c', 'kill -9 "$(docker inspect -f "{{.State.Pid}}" covey-peer)"'),
  },
  'the coordinator is killed after the conversion': { point: 'end:convert@MASTER', mode: 'kill' },
  'the user presses Ctrl-C': {
    point: 'convert:indexes',
    strike: async (_node, up) => {
      up.kill('SIGINT');
      await up;
    },
  },
  'the old server is killed': { point: 'convert:data', strike: inHelper('old', ...killServer('$PGDATA')) },
  'the new server is killed': {
    point: 'convert:indexes',
    strike: inHelper('new', ...killServer('/covey-work/data')),
  },
  "the old image's container is killed": {
    point: 'convert:roles',
    strike: (node) => must(node, 'docker', 'kill', helper('old')),
  },
  "the new image's container is removed": {
    point: 'convert:verify',
    strike: (node) => must(node, 'docker', 'rm', '--force', helper('new')),
  },
  'the dump of the indexes is cut short': {
    point: 'convert:indexes',
    strike: inHelper('new', 'truncate', '--size=100', '/covey-work/post-data'),
  },
  'the restore of a database fails': {
    point: 'convert:data',
    strike: inHelper(
      'new',
      'psql',
      'host=/covey-work port=5433 user=reader dbname=template1',
      '-c',
      'CREATE DATABASE reader',
    ),
  },
  'the converted files are damaged': {
    point: 'convert:sync',
    strike: (node) => must(node, 'rm', `/var/lib/buttervolume/volumes/${PROJECT}_database/global/pg_control`),
  },
  'the volume store fills up': {
    point: 'convert:data',
    strike: async (node, up) => {
      const fill = `fallocate -l $(( $(df --output=avail -B1 /var/lib/buttervolume | tail -n 1) - 500000000 )) ${FILLER}`;
      await must(node, 'sh', '-c', fill);
      await up.finally(() => must(node, 'rm', FILLER));
    },
  },
};

it.each(Object.entries(FAULTS))('%$: leaves the old version serving every row if %s', (_name, fault) =>
  expectUndone(reader, fault),
);

it('a preview converts its copy of the data, and leaves the old version serving', async () => {
  onTestFinished(() => destroy(namedAppSource(NAME).repo, 'preview'), 120_000);
  const variables = ['DB_PASSWORD=database-sesame-0815', `ADMIN_PASSWORD=${PASSWORD}`];
  await reader.covey('env', 'set', NAME, ...variables.map((each) => `COVEY_PREVIEW_${each}`));
  await reader.covey('app', 'preview', NAME, '.');
  expect(await reader.covey('exec', `${NAME}_preview`, 'db', '--', ...PRINT_FACTS)).toBe(
    `17|${BALLAST_ROWS}`,
  );
  await expectServing(reader, 15);
});

describe('a power cut', () => {
  // A cut can undo the rename with which a peer has consumed its fault point, which arms the point again.
  beforeEach(() => Promise.all(NODES.map(disarm)));

  async function boot(...nodes: string[]): Promise<void> {
    await Promise.all(nodes.map((node) => lab.start(node)));
    await Promise.all(nodes.map(waitForPeer));
  }

  it.each([
    ['during the conversion', 'convert:indexes'],
    ['after the files are replaced', 'convert:sync'],
    ['before the replica has the converted data', 'run:send'],
  ])('of the master %s leads to a failover to the old version', async (_name, point) => {
    await loseMasterAt(reader, point, 'up');
    await expectServing(reader, 15);
  });

  it.each([
    ['during the conversion', 'convert:indexes'],
    ['after the files are replaced', 'convert:sync'],
  ])('of the master and the replica %s leaves the old version serving every row', async (_name, point) => {
    const { master, slave, command } = await pauseAt(reader, point, 'up');
    onTestFinished(() => boot(master, slave), 240_000);
    await Promise.all([lab.kill(master), lab.kill(slave)]);
    await boot(master, slave);
    const { exitCode, all } = await command;
    expect(exitCode, all).not.toBe(0);
    await expectServing(reader, 15);
  });

  it('of the replica does not stop the conversion, and the replica catches up', async () => {
    // Otherwise, another node would get the replica before this one has returned.
    await reader.covey('failover', 'on', NAME, '--no-rebuild', '--wait');
    const { slave, point, command } = await pauseAt(reader, 'convert:indexes', 'up');
    onTestFinished(() => boot(slave), 240_000);
    await lab.kill(slave);
    await point.release();
    const { exitCode, all } = await command;
    expect(exitCode, all).toBe(0);
    await reader.traffic.write();
    // The journal stays until the replica's node has run its cleanup.
    await boot(slave);
    await expectServing(reader, 17);
    await waitForReplica();
    expect(await versionOfReplica()).toBe('17');
  });

  it('of the master before the replica has the data of a rollback leads to a failover to the new version', async () => {
    await loseMasterAt(reader, 'run:send', 'rollback', NAME);
    await expectServing(reader, 17);
  });
});
