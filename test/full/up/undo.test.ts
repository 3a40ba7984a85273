// What the undo of a deploy does with the data of a real PostgreSQL. The tests run in order, on one app.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { arm } from '../../e2e/fault-injection.ts';
import { waitUntilIdle } from '../../e2e/moves.ts';
import { eventually, must, requestVia, rootCertificate } from '../../e2e/support.ts';
import { createLaptop, fetchPage, type Laptop, removeApp, suggestionIn } from '../../e2e/up/laptop.ts';
import { loadImage } from '../../real-apps/images.ts';
import { failuresDuring } from '../../real-apps/traffic.ts';

const APP = 'undo';
const HOST = 'undo.apps.lab';
const FAILED = 2;
/** An external volume, which no snapshot has. Each run of the task appends its version to a file in it. */
const OUTSIDE = 'covey-undo-outside';
const TASK_LOG = `/var/lib/docker/volumes/${OUTSIDE}/_data/tasks`;
const MAIL_LOG = `/var/lib/docker/volumes/${OUTSIDE}/_data/mail`;
let laptop: Laptop;

/** The site needs the table `notes`. A release with `BROKEN` runs that command, and exits. */
const WEB = `use IO::Socket::INET;
if ($ENV{BROKEN}) { system $ENV{BROKEN}; exit 3 }
exit 4 if -e '/node/poisoned';
$SIG{PIPE} = 'IGNORE';
$server = IO::Socket::INET->new(LocalPort => 8080, Listen => 128, ReuseAddr => 1) or die $!;
while ($client = $server->accept) {
  sysread $client, $request, 4096;
  $body = \`psql -Atc 'select text from notes'\`;
  print $client 'HTTP/1.0 ', $? ? 500 : 200, " Done\\r\\n\\r\\n$body";
  close $client;
}`;

const SCHEMA = `create table notes as select 'first' as text;
create table migrations (version text);
create table mail (id text);
create unlogged table sessions as select 'open' as state`;

/** It records a message outside the app once it is stored, as another worker would delete it at its source. */
const WORKER = `while sleep 0.5; do psql -qAtc 'insert into mail values (gen_random_uuid()) returning id' >> /outside/mail; done`;

interface Release {
  broken?: string;
  version?: number;
  migration?: string;
  /** The task fails before or after it has written. */
  taskFails?: 'before' | 'after';
  hasWorker?: boolean;
  workerVersion?: number;
  volume?: string;
}

function composeFile({
  broken = '',
  version = 1,
  migration = '',
  taskFails,
  hasWorker,
  workerVersion = 1,
  volume = 'data',
}: Release): string {
  const image = 'postgres:17-covey-lab';
  const environment = { PGHOST: 'db', PGUSER: 'postgres', PGPASSWORD: 'pass' };
  // The tmpfs hides the image's volume.
  const client = {
    image,
    init: true,
    stop_signal: 'SIGTERM',
    environment,
    tmpfs: ['/var/lib/postgresql/data'],
  };
  const services = {
    db: {
      image,
      environment: { POSTGRES_PASSWORD: 'pass' },
      volumes: [`${volume}:/var/lib/postgresql/data`],
      healthcheck: { test: 'pg_isready -h 127.0.0.1' },
    },
    migrate: {
      ...client,
      entrypoint: [
        taskFails === 'before' ? 'false' : 'psql',
        ...['-c', `\\! echo ${version} >> /outside/tasks`, '-c', SCHEMA],
        ...['-c', `insert into migrations values ('${version}'); ${migration}`],
        ...(taskFails ? ['-c', 'select 1/0'] : []),
      ],
      volumes: [`${OUTSIDE}:/outside`],
      depends_on: { db: { condition: 'service_healthy' } },
    },
    web: {
      ...client,
      entrypoint: ['perl', '/web.pl'],
      environment: { ...environment, BROKEN: broken },
      volumes: ['./web.pl:/web.pl:ro', '/etc/undo-test:/node:ro'],
      healthcheck: { test: 'test ! -e /node/sick', interval: '1s', retries: 2 },
      depends_on: { migrate: { condition: 'service_completed_successfully' } },
    },
    ...(hasWorker && {
      worker: {
        ...client,
        entrypoint: ['sh', '-c', WORKER, `${workerVersion}`],
        volumes: [`${OUTSIDE}:/outside`],
      },
    }),
  };
  return JSON.stringify({ services, volumes: { [volume]: {}, [OUTSIDE]: { external: true } } });
}

async function deploy(release: Release, ...flags: string[]): Promise<string> {
  await laptop.write(APP, { 'compose.yaml': composeFile(release), 'web.pl': WEB });
  const { exitCode, all } = await laptop.attempt(APP, ['up', '--yes', ...flags]);
  expect(exitCode, all).toBe(release.broken ? FAILED : 0);
  return all;
}

/** Deploys a broken release, and checks that no request fails. */
async function fail(release: Release, ...flags: string[]): Promise<string> {
  const ca = await rootCertificate('node3');
  const request = async () =>
    expect((await requestVia('node3', { host: HOST, path: '/', ca, within: 40_000 })).status).toBe(200);
  let output = '';
  const run = async () => {
    output = await deploy({ broken: 'true', ...release }, ...flags);
  };
  expect(await failuresDuring(run, request), output).toEqual([]);
  return output;
}

const linesOf = (text: string) => text.split('\n').filter(Boolean);
const rowsOf = async (table: string) =>
  linesOf(
    await laptop.covey(APP, 'exec', APP, 'db', '--', 'psql', '-U', 'postgres', '-Atc', `table ${table}`),
  );
const inspect = (service: string, field: string) =>
  must('node1', 'docker', 'inspect', '--format', `{{.State.${field}}}`, `${APP}-${service}-1`);
const restoreAsSuggested = (output: string) =>
  laptop.paste(`${suggestionIn(output, 'snapshot restore')} --yes`);

async function lostMail(): Promise<string[]> {
  const confirmed = linesOf(await must('node1', 'cat', MAIL_LOG));
  expect(confirmed).not.toEqual([]);
  const stored = await rowsOf('mail');
  return confirmed.filter((id) => !stored.includes(id));
}

beforeAll(async () => {
  await loadImage('postgres');
  await removeApp(APP);
  await must('node1', 'mkdir', '-p', '/etc/undo-test');
  await must('node1', 'docker', 'volume', 'create', OUTSIDE);
  laptop = await createLaptop();
  await deploy({}, '--domain', `${HOST}=web:8080`, '--master', 'node1', '--no-replica');
  expect(await fetchPage('node3', HOST, '/')).toBe('first\n');
});
afterAll(async () => {
  await removeApp(APP);
  await must('node1', 'rm', '-r', '/etc/undo-test');
  await must('node1', 'docker', 'volume', 'rm', OUTSIDE);
  await laptop.remove();
});

describe('if only the database keeps running', () => {
  it('leaves it running if the failed release has written nothing', async () => {
    const started = await inspect('db', 'StartedAt');
    const output = await fail({ taskFails: 'before' });
    expect([await rowsOf('sessions'), await inspect('db', 'StartedAt')]).toEqual([['open'], started]);
    expect(output).toContain(
      'If this fails, covey restores the previous release, and its data unless a new service has started.',
    );
    expect(output).toContain('found no change of the data');
  });

  it('reverts a failed migration if all services are replaced', async () => {
    await fail({ version: 2, taskFails: 'after' }, '--force-recreate');
    expect(await rowsOf('migrations')).not.toContain('2');
  });

  it('reverts a failed migration, and says what that has cost', async () => {
    const output = await fail({ version: 2, taskFails: 'after' });
    expect(await rowsOf('migrations')).not.toContain('2');
    expect(output).toContain('had run the task migrate (failed)');
    expect(output).toContain('UNLOGGED');
    await restoreAsSuggested(output);
    expect(await rowsOf('migrations')).toContain('2');
  });

  it.for<[string, string[]]>([
    ['some', []],
    ['all', ['--force-recreate']],
  ])('does not run the old task on data outside the app if %s services are replaced', async ([, flags]) => {
    await must('node1', 'truncate', '--size=0', TASK_LOG);
    const output = await fail({ version: 2 }, ...flags);
    expect(linesOf(await must('node1', 'cat', TASK_LOG))).toEqual(['2']);
    await laptop.paste(suggestionIn(output, 'restart'));
    expect(linesOf(await must('node1', 'cat', TASK_LOG))).toEqual(['2', '1']);
  });

  it('does not wait for a health check that failed before the deploy', async ({ onTestFinished }) => {
    await must('node1', 'touch', '/etc/undo-test/sick');
    onTestFinished(async () => void (await must('node1', 'rm', '/etc/undo-test/sick')));
    await eventually(
      () => inspect('web', 'Health.Status'),
      (status) => status.trim() === 'unhealthy',
    );
    expect(await fail({})).toContain('The operation was undone.');
  });
});

describe('if a worker is replaced', () => {
  const hasWorker = true;
  beforeAll(() => deploy({ hasWorker }).then(() => undefined));

  it.for<[string, string[]]>([
    ['some', []],
    ['all', ['--force-recreate']],
  ])('loses none of its writes if %s services are replaced', async ([, flags]) => {
    const output = await fail({ hasWorker, workerVersion: 2, broken: 'sleep 3' }, ...flags);
    expect(await lostMail()).toEqual([]);
    expect(output).toContain('may have confirmed writes to other systems');
  });

  it('reports a problem until the data that it had to discard is deleted', async () => {
    const release = { hasWorker, broken: 'sleep 3', migration: 'drop table notes' };
    const output = await deploy(release, '--force-recreate');
    expect(await fetchPage('node3', HOST, '/')).toBe('first\n');
    const [snapshot = ''] = /\S+@\+discarded/.exec(output) ?? [];
    const problems = async () =>
      JSON.parse((await laptop.attempt(APP, ['status', '--json'])).stdout).problems.join('\n');
    await eventually(problems, (text) => text.includes(snapshot));
    await laptop.covey(APP, 'snapshot', 'remove', snapshot, '--yes');
    await eventually(problems, (text) => !text.includes(snapshot));
    await must('node1', 'truncate', '--size=0', MAIL_LOG);
  });
});

describe('if a move fails', () => {
  const hasWorker = true;
  const discardedOn = async (node: string) =>
    linesOf(await must(node, 'ls', '/var/lib/buttervolume/snapshots')).filter(
      (name) => name.startsWith(`${APP}_`) && name.endsWith('@+discarded'),
    );
  const mailOfSecondNode = async () => linesOf(await must('node2', 'cat', MAIL_LOG));

  beforeAll(async () => {
    await must('node2', 'mkdir', '-p', '/etc/undo-test');
    await must('node2', 'docker', 'volume', 'create', OUTSIDE);
    await deploy({ hasWorker });
  });
  afterAll(async () => {
    await must('node2', 'rm', '-r', '/etc/undo-test');
    await must('node2', 'docker', 'volume', 'rm', OUTSIDE);
    await must('node1', 'truncate', '--size=0', MAIL_LOG);
  });

  it('brings back what a worker has confirmed on the new master', async () => {
    const output = await deploy({ hasWorker, broken: 'sleep 3' }, '--master', 'node2');
    const confirmed = await mailOfSecondNode();
    expect(confirmed, output).not.toEqual([]);
    expect(await rowsOf('mail'), output).toEqual(expect.arrayContaining(confirmed));
    expect(await lostMail()).toEqual([]);
    expect(await fetchPage('node3', HOST, '/')).toBe('first\n');
    expect(output).toContain('node1 got the writes back from node2');
    expect([await discardedOn('node1'), await discardedOn('node2')]).toEqual([[], []]);
  });

  it("finishes that if the old master's peer dies in between", async () => {
    const point = await arm('node1', 'ran:take-back', 'kill');
    await laptop.write(APP, { 'compose.yaml': composeFile({ hasWorker, broken: 'sleep 4' }) });
    const moving = laptop.attempt(APP, ['up', '--yes', '--master', 'node2']);
    await point.reached();
    await moving;
    await point.release();
    await waitUntilIdle([{ name: APP }]);
    expect(await rowsOf('mail')).toEqual(expect.arrayContaining(await mailOfSecondNode()));
    expect([await discardedOn('node1'), await discardedOn('node2')]).toEqual([[], []]);
  });

  it('restores the snapshot if the old release does not work on that data', async () => {
    const release = { hasWorker, broken: 'sleep 3', migration: 'drop table notes' };
    const earlier = await rowsOf('mail');
    const output = await deploy(release, '--master', 'node2');
    expect(await fetchPage('node3', HOST, '/'), output).toBe('first\n');
    expect(await rowsOf('mail')).toEqual(expect.arrayContaining(earlier));
    const saved = await discardedOn('node1');
    expect([saved.length, await discardedOn('node2')], output).toEqual([1, []]);
    expect(suggestionIn(output, 'snapshot restore')).toContain(saved[0]);
    await laptop.covey(APP, 'snapshot', 'remove', ...saved, '--yes');
  });
});

describe('if a worker keeps running', () => {
  const hasWorker = true;
  beforeAll(() => deploy({ hasWorker }).then(() => undefined));

  it('loses none of its writes, and does not run the old migration', async () => {
    const before = await rowsOf('migrations');
    const output = await fail({ hasWorker, version: 3 });
    expect(await lostMail()).toEqual([]);
    expect(await rowsOf('migrations')).toEqual([...before, '3']);
    expect(output).toContain('leaves the data as it is, because worker may write to it');
    const history = await laptop.covey(APP, 'app', 'history', APP);
    expect(history).toContain('had run the task migrate (completed)');
    expect(history).toContain(suggestionIn(output, 'snapshot restore'));
  });

  it('keeps the data if the old release does not work on the snapshot either', async () => {
    await must('node1', 'touch', '/etc/undo-test/poisoned');
    const output = await deploy({ hasWorker, broken: 'true', version: 4 });
    await must('node1', 'rm', '/etc/undo-test/poisoned');
    await deploy({ hasWorker });
    expect(output).toContain('could not make the previous release work');
    expect([await lostMail(), await rowsOf('migrations')]).toEqual([[], expect.arrayContaining(['4'])]);
  });

  it('restores the snapshot if the old release does not work on the migrated data', async () => {
    const output = await deploy({ hasWorker, broken: 'true', version: 5, migration: 'drop table notes' });
    expect(await fetchPage('node3', HOST, '/')).toBe('first\n');
    expect(await rowsOf('migrations')).not.toContain('5');
    expect(output).toContain('because the previous release did not work on the newer data');
    expect(suggestionIn(output, 'snapshot restore')).toContain('@+discarded');
  });
});

describe('with start-first', () => {
  beforeAll(() => deploy({}, '--start-first', 'web').then(() => undefined));

  it('says that the migration stays, and names the command that reverts it', async () => {
    const before = await rowsOf('migrations');
    const output = await fail({ version: 6 });
    expect(await rowsOf('migrations')).toEqual([...before, '6']);
    expect(output).toMatch(/did not restore the data.*expire within two weeks/);
    await restoreAsSuggested(output);
    expect(await rowsOf('migrations')).not.toContain('6');
  });

  it('restores the snapshot if the migration has broken the old release', async () => {
    await deploy({ broken: 'true', version: 7, migration: 'drop table notes' });
    expect(await fetchPage('node3', HOST, '/')).toBe('first\n');
  });
});

it('a rollback brings back a volume that a deploy has renamed', async () => {
  await deploy({ version: 8 });
  await deploy({ version: 9, volume: 'typo' });
  expect(await rowsOf('migrations')).toEqual(['9']);
  await laptop.covey(APP, 'rollback', APP, '--yes');
  expect(await rowsOf('migrations')).toEqual(expect.arrayContaining(['1', '8']));
});
