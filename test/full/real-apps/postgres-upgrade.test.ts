// Miniflux goes from PostgreSQL 15 to 17 by an edit of one line, while its client reads and writes.
// The tests run in order, on one app.
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { identify, namedAppSource, projectOf } from '../../../src/app/identity.ts';
import { arm, disarm } from '../../e2e/fault-injection.ts';
import { destroy, eventually, must, NODES, runOn } from '../../e2e/support.ts';
import { fetchPage } from '../../e2e/up/laptop.ts';
import { browser } from '../../real-apps/browser.ts';
import { GATEWAY, PASSWORD } from '../../real-apps/client.ts';
import { FIRST_PLACEMENT, useDeployment } from '../../real-apps/deployment.ts';
import { loadImage } from '../../real-apps/images.ts';
import { failoverProblems, replicatedAt, restoreNode } from '../../real-apps/life-cycle.ts';
import { MINIFLUX_HOST, minifluxClient } from '../../real-apps/miniflux/client.ts';

const NAME = 'upgraded';
const PROJECT = projectOf(NAME);
const BALLAST_ROWS = 20_000;
const FACTS = "SELECT current_setting('server_version_num')::int / 10000, count(*) FROM ballast";
const reader = useDeployment('miniflux', NAME);

const helper = (role: 'old' | 'new') => `covey-database-${role}-${PROJECT}`;
const master = async (): Promise<string> =>
  JSON.parse(await must(GATEWAY, 'consul', 'kv', 'get', `app/${NAME}`)).master;
const attempt = (...args: string[]) => reader.laptop.attempt(NAME, args);

async function sql(query: string): Promise<string> {
  const psql = ['psql', '-At', '-U', 'reader', '-c', query];
  return (await must(await master(), 'docker', 'exec', `${PROJECT}-db-1`, ...psql)).trim();
}

async function edit(pattern: RegExp, replacement: string): Promise<void> {
  const compose = await reader.readProjectFile('compose.yaml');
  await reader.laptop.write(NAME, { 'compose.yaml': compose.replace(pattern, replacement) });
}

const useVersion = (major: number) => edit(/postgres:\d+/, `postgres:${major}`);

/** Waits until the operation is over, and checks that this version serves every acknowledged row. */
async function expectServing(major: number): Promise<void> {
  const pending = `consul kv get -keys covey/journal/ | grep -c '/${NAME}$' || true`;
  await eventually(
    () => must(GATEWAY, 'sh', '-c', pending),
    (count) => count.trim() === '0',
    180_000,
    500,
  );
  await eventually(reader.traffic.write, () => true, 120_000, 500);
  expect((await reader.traffic.audit()).filter(({ isStored }) => !isStored)).toEqual([]);
  expect(await sql(FACTS)).toBe(`${major}|${BALLAST_ROWS}`);
  const leftovers = `docker ps -aq --filter name=covey-database; ls -d /var/lib/buttervolume/volumes/${PROJECT}_*/.covey-*`;
  expect((await runOn(await master(), ['sh', '-c', leftovers])).stdout).toBe('');
}

/** Runs an operation under traffic, and returns the failed requests. No response may lack a row. */
async function underTraffic(operation: () => Promise<unknown>): Promise<string[]> {
  const { failures } = await reader.traffic.during(operation);
  expect(failures.filter((failure) => /did not return the acknowledged/.test(failure))).toEqual([]);
  return failures;
}

beforeAll(async () => {
  await loadImage('postgres-15');
  await useVersion(15);
  await reader.covey('up', '--domain', MINIFLUX_HOST, ...FIRST_PLACEMENT);
  await fetchPage(GATEWAY, MINIFLUX_HOST, '/healthcheck');
  reader.connect(await minifluxClient(await browser(MINIFLUX_HOST)));
  await sql(`CREATE TABLE ballast AS SELECT md5(n::text) FROM generate_series(1, ${BALLAST_ROWS}) n`);
  await reader.traffic.write();
  await useVersion(17);
}, 900_000);
afterAll(() => Promise.all(NODES.map(disarm)));

describe('the upgrade', () => {
  it('is in the plan, and stops nothing without consent', async () => {
    const before = await reader.containers();
    expect(await reader.covey('up', '--plan')).toContain('convert the data of db from PostgreSQL 15 to 17');
    const { exitCode, all } = await attempt('up');
    expect(exitCode, all).not.toBe(0);
    expect(all).toMatch(/data of PostgreSQL 15.*--yes/s);
    expect(await reader.containers()).toEqual(before);
  });

  it('is rehearsed without a failed request', async () => {
    const before = await reader.containers();
    await reader.expectNoFailedRequest('rehearsal', async () => {
      expect(await reader.covey('up', '--rehearse')).toMatch(/The release works on node2.*clients wait/s);
    });
    expect(await reader.containers()).toEqual(before);
  });

  it('asks on a terminal, and converts the copy of a kept rehearsal', async () => {
    const before = await reader.containers();
    const { repo } = namedAppSource(NAME);
    onTestFinished(() => destroy(repo, 'covey-rehearsal'), 120_000);
    const declined = await reader.laptop.answer(NAME, ['up'], 'n\n');
    expect(declined).toMatch(/data of PostgreSQL 15.*A failure is undone\. Continue\?/s);
    const kept = await reader.laptop.answer(NAME, ['up', '--keep'], 'n\n');
    expect(kept).toMatch(/Deploy the tested release of upgraded\?.*Nothing was deployed/s);
    const query = ['psql', '-At', '-U', 'reader', '-c', FACTS];
    const copy = identify(repo, 'covey-rehearsal').name;
    expect(await reader.covey('exec', copy, 'db', '--', ...query)).toBe(`17|${BALLAST_ROWS}`);
    expect(await reader.containers()).toEqual(before);
  });

  it('keeps every row under load, and shows the maintenance page meanwhile', async () => {
    const failures = await underTraffic(async () => {
      const point = await arm('node1', 'convert:data', 'wait');
      const up = reader.covey('up', '--yes');
      await Promise.race([point.reached(), up]);
      await expect(reader.client.read(AbortSignal.timeout(10_000))).rejects.toThrow(/503/);
      await point.release();
      console.log(await up);
    });
    // The client's write expects a redirect.
    expect(
      failures.filter((failure) => !/503|expected undefined to be '\/categories'/.test(failure)),
    ).toEqual([]);
    await expectServing(17);
    const replica = `cat "$(ls -d /var/lib/buttervolume/snapshots/${PROJECT}_database@* | tail -n 1)/PG_VERSION"`;
    expect((await must('node2', 'sh', '-c', replica)).trim()).toBe('17');
  });

  it('cannot be reversed without the data, but by a rollback', async () => {
    const { exitCode, all } = await attempt('rollback', NAME, '--code-only', '--yes');
    expect(exitCode, all).not.toBe(0);
    expect(all).toContain('cannot be downgraded');
    const startedAt = Date.now();
    await reader.covey('rollback', NAME, '--yes');
    const writes = await eventually(reader.traffic.audit, () => true);
    expect(writes[0]).toMatchObject({ isStored: true });
    expect(writes.findLast(({ sentAt }) => sentAt < startedAt)).toMatchObject({ isStored: false });
    await expectServing(15);
  });
});

/** A fault at a point of the master's peer, or of the coordinator's. `strike` runs while the peer waits there. */
interface Fault {
  point: string;
  mode?: 'fail' | 'kill';
  strike?(node: string, up: ReturnType<typeof attempt>): Promise<unknown>;
}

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

describe('a fault', () => {
  it.each(Object.entries(FAULTS))(
    '%$: leaves the old version serving every row if %s',
    async (_name, fault) => {
      const node = await master();
      const at = fault.point.startsWith('end:') ? GATEWAY : node;
      const point = await arm(at, fault.point.replace('MASTER', node), fault.mode ?? 'wait');
      await underTraffic(async () => {
        const up = attempt('up', '--yes');
        await point.reached();
        await fault.strike?.(node, up);
        await point.release();
        const { exitCode, all } = await up;
        console.log(all.slice(all.lastIndexOf('covey:')));
        expect(exitCode, all).not.toBe(0);
      });
      await expectServing(15);
    },
  );
});

describe('afterwards', () => {
  it("converts a preview's copy of the data", async () => {
    const { repo } = namedAppSource(NAME);
    onTestFinished(() => destroy(repo, 'preview'), 120_000);
    const { all } = await attempt('app', 'preview', NAME, '.');
    expect(all.slice(all.lastIndexOf('covey:'))).toContain(`covey env set ${NAME} COVEY_PREVIEW_NAME=VALUE`);
    const variables = ['DB_PASSWORD=database-sesame-0815', `ADMIN_PASSWORD=${PASSWORD}`];
    await reader.covey('env', 'set', NAME, ...variables.map((each) => `COVEY_PREVIEW_${each}`));
    await reader.covey('app', 'preview', NAME, '.');
    const query = ['psql', '-At', '-U', 'reader', '-c', FACTS];
    expect(await reader.covey('exec', `${NAME}_preview`, 'db', '--', ...query)).toBe(`17|${BALLAST_ROWS}`);
    await expectServing(15);
  });

  /** Cuts the master's power while a command waits at a point of its peer. */
  async function loseMasterAt(pointName: string, ...args: string[]): Promise<void> {
    // The laptop and the test are connected to the gateway.
    if ((await master()) === GATEWAY) await reader.covey('move', NAME, '--to', 'node1', '--yes');
    const node = await master();
    const startedAt = Date.now();
    const isReplicated = async () =>
      (await replicatedAt(NAME)) > startedAt && (await failoverProblems(NAME)).length === 0;
    await eventually(isReplicated, Boolean, 150_000, 1_000);
    const point = await arm(node, pointName, 'wait');
    const command = attempt(...args, '--yes');
    await point.reached();
    onTestFinished(() => restoreNode(node, NAME), 240_000);
    await lab.kill(node);
    await command;
    await eventually(master, (current) => current !== node, 180_000, 1_000);
    // A failover loses the writes since the last replication.
    await eventually(reader.traffic.audit, () => true, 120_000);
  }

  it('fails over to the old version if the master loses power during the conversion', async () => {
    await loseMasterAt('convert:indexes', 'up');
    await expectServing(15);
  });

  it('fails over to the old version if the master is lost before the slave has the converted data', async () => {
    await loseMasterAt('run:send', 'up');
    await expectServing(15);
  });

  it('fails over to the new version if the master is lost before the slave has the data of a rollback', async () => {
    await reader.covey('up', '--yes');
    await loseMasterAt('run:send', 'rollback', NAME);
    await expectServing(17);
  });

  it('goes to version 18 with the old mount, and then to the mount that its image recommends', async () => {
    await loadImage('postgres-18');
    await useVersion(18);
    await reader.laptop.answer(NAME, ['up'], 'y\n');
    await expectServing(18);
    await edit(/\/var\/lib\/postgresql\/data/, '/var/lib/postgresql');
    await reader.covey('up', '--yes');
    await expectServing(18);
  });
});
