import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { crashCoordinator } from './coordinator.ts';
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

async function deploy(branch: Branch, ...placement: string[]): Promise<void> {
  const { exitCode, stdout, stderr } = await covey('node3', 'deploy', prod.http, branch, ...placement);
  if (exitCode !== 0) throw new Error(`deploy of ${branch}: ${stdout}${stderr}`);
}

const notes = async (branch: Branch, via: NodeName = 'node3') =>
  (await requestVia(via, { host: HOST[branch], path: '/notes' })).body;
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

const migrateArgs = (...options: string[]) => ['migrate', prod.name, qualif.name, '--yes', ...options];
const runMigration = (...options: string[]) => covey('node3', ...migrateArgs(...options));

/**
 * Migrates while the source receives writes, and checks that the target is in maintenance
 * meanwhile. Returns the target's notes (`taken`) and the safety snapshots (`kept`).
 */
async function migrateUnderLoad(target: NodeName): Promise<{ taken: string; kept: string[] }> {
  const before = await startedAt();
  const sourceWriter = startWriter();
  const point = await arm('node3', `begin:start@${target}`, 'wait');
  const running = runMigration();
  await point.reached();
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
  return { taken, kept: kept.map((line) => line.slice('saved snapshot '.length)) };
}

beforeAll(async () => {
  prod = await publishBranch('prod');
  qualif = await publishBranch('qualif');
  await Promise.all(['prod', 'qualif'].map((branch) => destroy(prod.http, branch)));
  for (const app of [prod, qualif]) await dropSnapshots(app);
  await Promise.all([deploy('prod', '--master', 'node1'), deploy('qualif', '--master', 'node1')]);
  await postNote('node3', HOST.prod, 'of-prod');
  await postNote('node3', HOST.qualif, 'of-qualif');
  await must('node1', 'sh', '-c', 'echo own > "$0"', `${STORE}/volumes/${qualif.project}_config/mine`);
  await must('node1', 'sh', '-c', 'echo other > "$0"', `${STORE}/volumes/${prod.project}_config/mine`);
});
afterEach(() => disarm('node3'));
afterAll(async () => {
  await runOn('node3', ['docker', 'start', 'covey-peer']);
  await Promise.all(['prod', 'qualif'].map((branch) => destroy(prod.http, branch)));
});

it('a migration on one node copies the common volumes and runs both scripts while the source receives writes', async () => {
  const plan = await covey('node3', 'migrate', `${prod.http}#prod`, `${prod.http}#qualif`, '--plan');
  expect(plan.stdout).toContain(`Volume data is replaced with a copy of volume ${prod.project}_data.`);
  expect(plan.stdout).toContain('Volume config keeps its data: it is labeled as not migrable.');
  const { kept } = await migrateUnderLoad('node1');
  expect(kept).toEqual([expect.stringMatching(new RegExp(`^${qualif.project}_data@.*@\\+before-migrate$`))]);
  expect(await inSnapshot('node1', kept[0] ?? '')).toBe('text=of-qualif\n');
  expect(await configOf('node1')).toBe('own\n');
  const directory = `/deploy/${qualif.name}-${(await record(qualif.name))?.deploy_id}`;
  const url = prod.http.replace(/\.git$/, '');
  const targetArgs = ['-r', url, '-b', 'qualif'];
  const expectedArgs = ['-R', url, '-B', 'prod', ...targetArgs].map((arg) => `<${arg}>`).join('');
  expect(await must('node1', 'cat', `${directory}/both`)).toBe(
    `${expectedArgs} then <${targetArgs.join(' ')}>`,
  );
});

it('a migration across nodes also updates the target’s slave and leaves no snapshot of the source there', async () => {
  await deploy('qualif', '--master', 'node2', '--slave', 'node3');
  const { taken } = await migrateUnderLoad('node2');
  expect(await configOf('node2')).toBe('own\n');
  expect(await snapshots('node2', prod)).toEqual([]);
  expect(await must('node2', 'cat', '/var/lib/covey/pins.json')).toContain(qualif.project);
  for (const node of ['node1', 'node2'] as const)
    expect((await runOn(node, ['cat', '/var/lib/covey/pins.json'])).stdout).not.toContain(prod.project);
  const replicas = await snapshots('node3', qualif);
  const newest = replicas.filter(
    (name) => name.startsWith(`${qualif.project}_data@`) && !name.includes('@+'),
  );
  expect(await inSnapshot('node3', newest.sort().at(-1) ?? '')).toBe(taken);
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

it('a migration is undone, including its maintenance mode, if its coordinator dies', async () => {
  const before = await notes('qualif');
  await crashCoordinator({ node: 'node3', point: 'begin:start@node2', command: migrateArgs(), of: qualif });
  const targetNotes = () => notes('qualif', 'node1');
  await eventually(targetNotes, (body) => body === before, 180_000);
  expect(await inMaintenance()).toBe(false);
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
