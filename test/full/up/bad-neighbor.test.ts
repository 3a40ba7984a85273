// One app misbehaves on node1, next to a healthy one. The tests run in order.
import { execa } from 'execa';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { names } from '../../../lab/settings.ts';
import { must, record, rootCertificate, runOn } from '../../e2e/support.ts';
import { startTraffic } from '../../e2e/traffic.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { ON_NODES, useProject } from './use-project.ts';

const STORE = '/var/lib/buttervolume';
const WAIT = { timeout: 90_000, interval: 1_000 };
const COMPOSE = `services:
  web:
    build: .
    restart: unless-stopped
    ports: ["80:8000"]
    volumes: ["data:/data"]
volumes:
  data:
`;

const [culprit, neighbor] = [useProject('culprit'), useProject('neighbor')];
let traffic: ReturnType<typeof startTraffic>;

const status = async () => (await culprit.attempt('status')).all.replace(/\s+/g, ' ');

/** Starts a Perl program in the culprit's container. */
async function misbehave(program: string): Promise<void> {
  const all = await must('node1', 'docker', 'ps', '--format', '{{.Names}}');
  const container = all.split('\n').find((name) => /culprit.*web/.test(name)) ?? '';
  await must('node1', 'docker', 'exec', '--detach', container, 'perl', '-e', program);
}

async function expectNeighborUnharmed(): Promise<void> {
  expect((await traffic.end()).failed).toEqual([]);
  for (const app of ['neighbor', 'culprit']) expect(await record(app)).toMatchObject({ master: 'node1' });
}

async function watchNeighbor(): Promise<void> {
  traffic = startTraffic('neighbor.lab', '/release', ['node3'], await rootCertificate('node3'));
}

beforeAll(async () => {
  for (const [name, project] of Object.entries({ culprit, neighbor })) {
    await project.write({ 'compose.yaml': COMPOSE }, NOTES_TEMPLATE);
    await project.covey('up', ...ON_NODES, '--domain', `${name}.lab=web:8000`);
  }
}, 600_000);
afterAll(() => traffic?.end());

it('lists the resources of both apps', async () => {
  const memoryOf = async () =>
    JSON.parse(await culprit.covey('top', '--json'))
      .resources.filter(({ memoryBytes }) => memoryBytes > 0)
      .map(({ app }) => app);
  await expect.poll(memoryOf, WAIT).toEqual(expect.arrayContaining(['culprit', 'neighbor']));
  expect(await culprit.covey('top')).toMatch(/^culprit +node1 +[\d.]+% /m);
});

it('kills and names the app that leaks memory, and fails over no app', async () => {
  const limitMemory = (size: string) =>
    execa('docker', ['update', '--memory', size, '--memory-swap', size, names.machine('node1')]);
  onTestFinished(async () => void (await limitMemory('1024g')));
  await limitMemory('1500m');
  await watchNeighbor();
  await misbehave('for (1 .. 400) { push @all, "x" x 10e6; select undef, undef, undef, 0.1 }');
  await expect
    .poll(status, WAIT)
    .toContain('service web of culprit was killed, because the node ran out of memory');
  await expectNeighborUnharmed();
});

it('names the app that keeps crashing', async () => {
  await culprit.write({
    'compose.yaml': COMPOSE.replace(
      'volumes:\n  data:',
      `  worker:
    build: .
    restart: unless-stopped
    command: [sh, -c, "while [ ! -e /data/crash ]; do sleep 1; done; sleep 2; exit 3"]
    init: true
    volumes: ["data:/data"]
volumes:
  data:`,
    ),
  });
  await culprit.covey('up', '--yes');
  await culprit.covey('exec', 'culprit', 'web', '--', 'touch', '/data/crash');
  await expect
    .poll(status, WAIT)
    .toContain('service worker of culprit keeps crashing, most recently with status 3');
});

it('applies limits without an edit of the project, and names the app that reaches one', async () => {
  await culprit.write({ 'compose.yaml': COMPOSE });
  await culprit.covey('up', '--yes');
  await culprit.covey('app', 'set', 'culprit', 'limits={processes: 50}', '--yes');
  await watchNeighbor();
  await misbehave('for (1 .. 100) { last if !(fork // 1) } sleep 30');
  await expect
    .poll(status, WAIT)
    .toContain('service web of culprit had 50 processes and threads, which is its limit');
  await expectNeighborUnharmed();
  await culprit.covey('restart', 'culprit');
});

it("names the app that fills the store, and leaves free space on its replica's node", async () => {
  const freeMegabytes = async (node: string) =>
    Number((await must(node, 'df', '--output=avail', '--block-size=1M', STORE)).trim().split('\n').at(-1));
  for (const [node, room] of [
    ['node1', 2_500],
    ['node2', 1_500],
  ] as const) {
    onTestFinished(async () => void (await runOn(node, ['rm', '-f', `${STORE}/ballast`])));
    await must(node, 'fallocate', '--length', `${(await freeMegabytes(node)) - room}M`, `${STORE}/ballast`);
  }
  await watchNeighbor();
  await misbehave(
    'open F, ">", "/data/blob"; for (1 .. 160) { print F "x" x 10e6; F->sync; select undef, undef, undef, 0.05 }',
  );
  await expect.poll(status, WAIT).toMatch(/the volume store is nearly full, and culprit has grown/i);
  await expect.poll(status, { ...WAIT, timeout: 150_000 }).toMatch(/culprit[^.]*node2.*free/);
  expect(await freeMegabytes('node2')).toBeGreaterThan(250);
  expect((await traffic.end()).failed).toEqual([]);
}, 400_000);
