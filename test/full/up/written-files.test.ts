// Makes the same random writes under plain Compose and under covey, in each kind of mount, and compares
// the files after each operation. COVEY_SEED selects the writes. The tests run in order.
import { DatabaseSync } from 'node:sqlite';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { waitForPeer } from '../../e2e/peer-settings.ts';
import { eventually, must, runOn } from '../../e2e/support.ts';
import { createLaptop, type Laptop, removeApp } from '../../e2e/up/laptop.ts';
import { seededRandom } from '../../support/gossip-simulation.ts';

const APP = 'writer';
const PLAIN = '/tmp/covey-writer';
const BACKUPS = '/var/lib/buttervolume/writer-backups';

const FILES = {
  'compose.yaml': `services:
  web:
    build: image
    command: [sh, /m/code/main.sh]
    restart: unless-stopped
    volumes:
      - ./src:/m/code
      - ./src/public:/m/public
      - ./data:/m/data
      - ./data/media:/m/media
      - named:/m/named
      - /m/anonymous
      - ./single.sqlite:/m/single.sqlite
      - ./app.conf:/m/app.conf
volumes: { named: {} }
`,
  'image/Dockerfile': `FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends sqlite3
STOPSIGNAL SIGKILL
`,
  'src/main.sh': 'sleep infinity\n',
  'src/main.py': 'release 0\n',
  'src/public/index.html': 'index\n',
  'data/list': 'seed\n',
  'data/media/list': 'seed\n',
  'app.conf': 'seed\n',
};
const DIRECTORIES = ['code', 'public', 'data', 'media', 'named', 'anonymous'].map((name) => `/m/${name}`);
const JOURNAL_MODES = ['delete', 'truncate', 'persist', 'memory', 'wal', 'off'];

const random = seededRandom(Number(process.env.COVEY_SEED ?? 1));
let round = 0;

/** Returns a script that writes to every mount. */
function nextWrites(): string {
  const text = `round-${++round}`;
  const insert = (file: string, mode: string) =>
    `sqlite3 ${file} "PRAGMA journal_mode=${mode}; CREATE TABLE IF NOT EXISTS rows (text); INSERT INTO rows VALUES ('${text}')"`;
  const inDirectory = (dir: string) => [
    ...JOURNAL_MODES.map((mode) => insert(`${dir}/${mode}.sqlite`, mode)),
    `echo ${text} >${dir}/next; mv ${dir}/next ${dir}/db.json`,
    `mkdir -p ${dir}/logs; echo ${text} | tee -a ${dir}/audit.log >${dir}/logs/${text}.csv`,
    `echo ${text} >${dir}/${text}; ln ${dir}/${text} ${dir}/${text}.link`,
    `rm -f ${dir}/round-${round - 1}`,
  ];
  return [
    ...DIRECTORIES.flatMap((dir) => inDirectory(dir).filter(() => random() < 0.6)),
    `echo ${text} >/m/data/new; ln /m/data/new /m/data/media/${text}.in; mv /m/data/new /m/data/media/moved`,
    `echo ${text} >/m/code/new; mv /m/code/new /m/code/public/moved`,
    insert('/m/single.sqlite', JOURNAL_MODES[Math.floor(random() * JOURNAL_MODES.length)] ?? ''),
    `echo ${text} >>/m/app.conf`,
    'sync',
  ].join('\n');
}

/** Prints each file with its number of links and its content, or its rows. */
const LIST_FILES = `find /m -type f ! -name '*.sqlite-*' | sort | while read -r file; do
  case $file in *.sqlite) content=$(sqlite3 "$file" 'SELECT * FROM rows');; *) content=$(cat "$file");; esac
  echo "$file" $(stat -c %h "$file") $content
done`;

let laptop: Laptop;
const cli = (...args: string[]) => laptop.covey(APP, ...args);
const plain = (...args: string[]) =>
  must(
    'node3',
    'sh',
    '-c',
    'cd "$0/project" && COMPOSE_BAKE=false exec ../docker-compose -p plain "$@"',
    PLAIN,
    ...args,
  );
const inPlain = (script: string) => plain('exec', '-T', 'web', 'sh', '-ec', script);
const inCovey = (script: string) => must('node3', 'covey', 'exec', APP, '--', 'sh', '-ec', script);

async function writeInBoth(): Promise<void> {
  const script = nextWrites();
  await Promise.all([inPlain(script), inCovey(script)]);
}

async function expectSameFiles(): Promise<string> {
  const expected = await inPlain(LIST_FILES);
  expect(expected).toContain(`round-${round}`);
  expect(await inCovey(LIST_FILES)).toBe(expected);
  return expected;
}

/** Changes the code, as `git pull` would under Compose. */
async function setRelease(number: number): Promise<void> {
  await laptop.write(APP, { 'src/main.py': `release ${number}\n` });
  await inPlain(`echo release ${number} >/m/code/main.py`);
}

async function clean(): Promise<void> {
  await removeApp(APP);
  await must('node3', 'covey', 'backup', 'store', '--remove', '--yes');
  await must('node2', 'rm', '-rf', BACKUPS);
}

beforeAll(async () => {
  laptop = await createLaptop();
  await clean();
  await laptop.write(APP, FILES);
  new DatabaseSync(`${laptop.pathOf(APP)}/single.sqlite`).exec('CREATE TABLE rows (text)');
  const { stdout: input } = await execa('tar', ['-cC', laptop.pathOf(APP), '.'], {
    encoding: 'buffer',
    stripFinalNewline: false,
  });
  const unpack = `rm -rf $0 && mkdir -p $0/project && tar -xC $0/project &&
docker cp --quiet covey-peer:/usr/libexec/docker/cli-plugins/docker-compose $0`;
  expect(await runOn('node3', ['sh', '-c', unpack, PLAIN], { input })).toMatchObject({ exitCode: 0 });
  await Promise.all([plain('up', '--detach'), cli('up', '--master', 'node1', '--replica', 'node2', '--yes')]);
});
afterAll(async () => {
  await lab.start('node1');
  await waitForPeer('node1');
  await plain('down', '--volumes', '--timeout=0', '--rmi=local');
  await must('node3', 'rm', '-rf', PLAIN);
  await clean();
  await laptop.remove();
});

it('has the same files after a deploy', async () => {
  await writeInBoth();
  await setRelease(1);
  await cli('up');
  await expectSameFiles();
});

it('has the same files after an undo', async () => {
  await writeInBoth();
  await laptop.write(APP, { 'src/main.sh': 'exit 3\n' });
  expect((await laptop.attempt(APP, ['up'])).all).toContain('undone');
  await laptop.write(APP, { 'src/main.sh': FILES['src/main.sh'] });
  await expectSameFiles();
});

it('has the same files after a move', async () => {
  await writeInBoth();
  await cli('move', APP, '--to', 'node2', '--replica', 'node1');
  await expectSameFiles();
  await cli('move', APP, '--to', 'node1', '--replica', 'node2');
});

it('has the files from before a deploy after its rollback, and the newer ones with `--code-only`', async () => {
  await writeInBoth();
  const before = await expectSameFiles();
  await laptop.write(APP, { 'src/main.py': 'release 2\n' });
  await cli('up');
  await inCovey(nextWrites());
  await cli('rollback', APP, '--yes');
  expect(await inCovey(LIST_FILES)).toBe(before);
  await cli('up');
  await writeInBoth();
  await cli('rollback', APP, '--code-only', '--yes');
  await expectSameFiles();
});

it('has the same files after a power cut and the failover', async () => {
  await writeInBoth();
  await eventually(
    () => runOn('node2', ['sh', '-c', `cat /var/lib/buttervolume/snapshots/${APP}_code-app-conf*/files`]),
    ({ stdout }) => stdout.includes(`round-${round}`),
    120_000,
    1_000,
  );
  await lab.kill('node1');
  try {
    await eventually(
      () => runOn('node2', ['consul', 'kv', 'get', `app/${APP}`]),
      ({ exitCode, stdout }) => exitCode === 0 && JSON.parse(stdout).master === 'node2',
      120_000,
      1_000,
    );
    await expectSameFiles();
  } finally {
    await lab.start('node1');
    await waitForPeer('node1');
  }
});

it('has the same files after it is destroyed and restored from a backup', async () => {
  await writeInBoth();
  const store = ['covey', 'backup', 'store', BACKUPS, '--between', '01:00-01:01', '--zone', 'UTC'];
  await must('node2', 'mkdir', BACKUPS);
  expect((await runOn('node2', store, { input: 'RESTIC_PASSWORD=correct horse battery' })).exitCode).toBe(0);
  await must('node2', 'covey', 'move', APP, '--to', 'node2', '--no-replica', '--yes', '--wait');
  await must('node2', 'covey', 'backup', 'create', APP);
  await removeApp(APP);
  await must('node2', 'covey', 'backup', 'restore', APP, '--master', 'node2', '--yes');
  await expectSameFiles();
});
