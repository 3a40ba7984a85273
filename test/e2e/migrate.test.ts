// Copies the data of an app on node1 to an app on node2, whose replica is node3. The tests run in order.
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from 'vitest';
import { arm, disarm } from './fault-injection.ts';
import { postNote } from './placement.ts';
import {
  covey,
  destroy,
  dropSnapshots,
  eventually,
  must,
  type NodeName,
  type PublishedApp,
  publish,
  record,
  requestVia,
  runOn,
} from './support.ts';

const STORE = '/var/lib/buttervolume';
const HOST = { prod: 'prod.migrate.lab', qualif: 'qualif.migrate.lab' };
type Branch = keyof typeof HOST;
let prod: PublishedApp;
let qualif: PublishedApp;

const compose = (host: string) => `services:
  web:
    build: .
    restart: unless-stopped
    environment:
      CADDYFILE: |
        http://${host} {
            reverse_proxy http://$CONTAINER:8000
        }
    volumes: ["data:/data", "config:/config"]
    networks: [cluster_default]
volumes:
  data:
    driver: anybox/buttervolume:latest
  config:
    driver: anybox/buttervolume:latest
    labels:
      - com.github.mlfmonde.cluster.nonmigrable=True
networks:
  cluster_default:
    external: true
`;

/**
 * post_migrate.sh changes the copied data through the app's own container. update.sh records that
 * it ran second.
 */
const scripts = {
  'post_migrate.sh': `printf '<%s>' "$@" > said
exec docker-compose run --rm -T web sh -c 'test ! -e /data/poison && printf "text=%s\\n" cleaned >> /data/notes'
`,
  'update.sh': `cat said > both; printf ' then <%s>' "$*" >> both
`,
};

async function publishBranch(branch: Branch): Promise<PublishedApp> {
  return publish('migrate', { branch, compose: compose(HOST[branch]), files: scripts });
}

async function deploy(branch: Branch, ...options: string[]): Promise<void> {
  const { exitCode, stdout, stderr } = await covey('node3', 'app', 'deploy', prod.http, branch, ...options);
  if (exitCode !== 0) throw new Error(`deploy of ${branch}: ${stdout}${stderr}`);
}

const notes = async (branch: Branch) =>
  (await requestVia('node3', { host: HOST[branch], path: '/notes' })).body;
const inMaintenance = async () =>
  (await runOn('node1', ['consul', 'kv', 'get', `maintenance/${qualif.name}`])).exitCode === 0;
const startedAt = () =>
  must('node1', 'docker', 'inspect', '--format', '{{.State.StartedAt}} {{.Id}}', `${prod.project}-web-1`);
const snapshots = async (node: NodeName, { project }: PublishedApp) =>
  (await must(node, 'ls', `${STORE}/snapshots`)).split('\n').filter((name) => name.startsWith(`${project}_`));
const inSnapshot = (node: NodeName, name: string) => must(node, 'cat', `${STORE}/snapshots/${name}/notes`);
const configOf = (node: NodeName) => must(node, 'cat', `${STORE}/volumes/${qualif.project}_config/mine`);

/**
 * Starts a client that continuously writes to the source. `stop` returns the acknowledged notes.
 */
function startWriter(): { stop(): Promise<string[]> } {
  let stopped = false;
  const written: string[] = [];
  const writing = (async () => {
    while (!stopped) {
      const text = `w${written.length}-${Date.now()}`;
      await postNote('node3', HOST.prod, text);
      written.push(`text=${text}`);
    }
  })();
  return {
    stop: async () => {
      stopped = true;
      await writing;
      return written;
    },
  };
}

const runMigration = () => covey('node3', 'app', 'migrate', prod.name, qualif.name, '--yes');

/**
 * Migrates while the source receives writes, and checks that the target is in maintenance
 * meanwhile. Returns the names of the safety snapshots.
 */
async function migrateUnderLoad(): Promise<string[]> {
  const before = await startedAt();
  const sourceWriter = startWriter();
  onTestFinished(async () => void (await sourceWriter.stop()));
  const point = await arm('node3', 'begin:start@node2', 'wait');
  const running = runMigration();
  await point.reached(running);
  expect(await inMaintenance()).toBe(true);
  await eventually(
    () => requestVia('node2', { host: HOST.qualif, path: '/notes' }),
    ({ status }) => status === 503,
  );
  await point.release();
  const { exitCode, stdout, stderr } = await running;
  expect([exitCode, stderr]).toEqual([0, '']);
  const written = await sourceWriter.stop();
  expect(await inMaintenance()).toBe(false);
  expect(await startedAt()).toBe(before);
  const all = (await notes('prod')).split('\n');
  expect(all.filter((line) => written.includes(line))).toEqual(written);
  const taken = await eventually(
    () => notes('qualif'),
    (body) => body.includes('text='),
  );
  expect(`${all.join('\n')}`.startsWith(taken.replace('text=cleaned\n', ''))).toBe(true);
  expect(taken.endsWith('text=cleaned\n')).toBe(true);
  const kept = stdout.split('\n').filter((line) => line.startsWith('saved snapshot '));
  return kept.map((line) => line.slice('saved snapshot '.length));
}

beforeAll(async () => {
  prod = await publishBranch('prod');
  qualif = await publishBranch('qualif');
  await Promise.all(['prod', 'qualif'].map((branch) => destroy(prod.http, branch)));
  for (const app of [prod, qualif]) await dropSnapshots(app);
  await Promise.all([
    deploy('prod', '--master', 'node1'),
    deploy('qualif', '--master', 'node2', '--replica', 'node3'),
  ]);
  await postNote('node3', HOST.prod, 'of-prod');
  await postNote('node3', HOST.qualif, 'of-qualif');
  await must('node2', 'sh', '-c', 'echo own > "$0"', `${STORE}/volumes/${qualif.project}_config/mine`);
  await must('node1', 'sh', '-c', 'echo other > "$0"', `${STORE}/volumes/${prod.project}_config/mine`);
});
afterEach(() => disarm('node3'));
afterAll(async () => {
  await must('node1', 'consul', 'kv', 'delete', `maintenance/${qualif.name}`);
  await Promise.all(['prod', 'qualif'].map((branch) => destroy(prod.http, branch)));
  for (const app of [prod, qualif]) await dropSnapshots(app);
});

it('a migration copies the common volumes and runs both scripts while the source receives writes', async () => {
  const plan = await covey('node3', 'app', 'migrate', `${prod.http}#prod`, `${prod.http}#qualif`, '--plan');
  expect(plan.stdout).toContain(`Volume data is replaced with a copy of volume ${prod.project}_data.`);
  expect(plan.stdout).toContain('Volume config keeps its data: it is labeled as not migrable.');
  const kept = await migrateUnderLoad();
  expect(kept).toEqual([expect.stringMatching(new RegExp(`^${qualif.project}_data@.*@\\+before-migrate$`))]);
  expect(await inSnapshot('node2', kept[0] ?? '')).toBe('text=of-qualif\n');
  expect(await configOf('node2')).toBe('own\n');
  const directory = `/deploy/${qualif.name}-${(await record(qualif.name))?.deploy_id}`;
  const url = prod.http.replace(/\.git$/, '');
  const targetArgs = ['-r', url, '-b', 'qualif'];
  const expectedArgs = ['-R', url, '-B', 'prod', ...targetArgs].map((arg) => `<${arg}>`).join('');
  expect(await must('node2', 'cat', `${directory}/both`)).toBe(
    `${expectedArgs} then <${targetArgs.join(' ')}>`,
  );
});

it('a migration also updates the target’s replica, and leaves no snapshot or pin of the source', async () => {
  expect(await snapshots('node2', prod)).toEqual([]);
  expect(await must('node2', 'cat', '/var/lib/covey/pins.json')).toContain(qualif.project);
  for (const node of ['node1', 'node2'] as const)
    expect((await runOn(node, ['cat', '/var/lib/covey/pins.json'])).stdout).not.toContain(prod.project);
  const replicas = await snapshots('node3', qualif);
  const newest = replicas.filter(
    (name) => name.startsWith(`${qualif.project}_data@`) && !name.includes('@+'),
  );
  expect(await inSnapshot('node3', newest.sort().at(-1) ?? '')).toBe(await notes('qualif'));
});

it('a migration is undone completely if post_migrate.sh fails', async () => {
  const poison = `${STORE}/volumes/${prod.project}_data/poison`;
  await must('node1', 'touch', poison);
  const before = { data: await notes('qualif'), record: await record(qualif.name), ran: await startedAt() };
  await postNote('node3', HOST.prod, 'newer');
  const { exitCode, stderr } = await runMigration();
  await must('node1', 'rm', poison);
  expect([exitCode, stderr]).toEqual([2, expect.stringMatching(/post_migrate.*The operation was undone\./s)]);
  expect(await inMaintenance()).toBe(false);
  await eventually(
    () => notes('qualif'),
    (body) => body === before.data,
  );
  expect(await record(qualif.name)).toEqual(before.record);
  expect(await startedAt()).toBe(before.ran);
  expect(await configOf('node2')).toBe('own\n');
  expect(await snapshots('node2', prod)).toEqual([]);
});

it('a migrate event with `update: false` skips update.sh and preserves an existing maintenance mode', async () => {
  const directory = `/deploy/${qualif.name}-${(await record(qualif.name))?.deploy_id}`;
  await must('node2', 'rm', `${directory}/both`);
  await must('node1', 'consul', 'kv', 'put', `maintenance/${qualif.name}`, 'by hand');
  const payload = { repo: prod.http, branch: 'prod', target: { branch: 'qualif' }, update: false };
  const fired = await must('node1', 'consul', 'event', '-name=migrate', JSON.stringify(payload));
  const id = /Event ID: (\S+)/.exec(fired)?.[1] ?? '';
  await eventually(
    () => record(qualif.name),
    (now) => (now?.migrated as { id?: string } | undefined)?.id === id,
  );
  expect(await must('node1', 'consul', 'kv', 'get', `maintenance/${qualif.name}`)).toBe('by hand\n');
  await must('node1', 'consul', 'kv', 'delete', `maintenance/${qualif.name}`);
  const body = await eventually(
    () => notes('qualif'),
    (text) => text.includes('text=newer\n'),
  );
  expect(body.endsWith('text=cleaned\n')).toBe(true);
  expect((await runOn('node2', ['cat', `${directory}/both`])).exitCode).not.toBe(0);
});

it('a deploy runs update.sh with --update', async () => {
  const files = { ...scripts, 'update.sh': `printf '%s' "$*" > updated\n` };
  await publish('migrate', { branch: 'prod', compose: compose(HOST.prod), files });
  await deploy('prod', '--update', '--wait');
  const directory = `/deploy/${prod.name}-${(await record(prod.name))?.deploy_id}`;
  expect(await must('node1', 'cat', `${directory}/updated`)).toContain('-b prod');
});
