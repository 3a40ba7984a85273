// Follows the README from one server to two and a witness. Each test continues the previous one.
// The lab installs the machines itself. ../systemd/growth.test.ts runs `cluster init` and `node add`.

import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import type { StatusReply__Output as StatusReply } from '../../../src/generated/covey/v1/StatusReply.ts';
import { readLog } from '../../e2e/container-log.ts';
import { startSftpStore } from '../../e2e/sftp-store.ts';
import { eventually, must, requestVia, rootCertificate, runOn } from '../../e2e/support.ts';
import { startTraffic } from '../../e2e/traffic.ts';
import { createLaptop, fetchPage, type Laptop } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { readmeCommands } from '../../support/readme-commands.ts';
import { LAB_OPTIONS, recreateLab } from './cluster.ts';

const POLL = { timeout: 90_000, interval: 1_500 };
const COMPOSE_FILE = `services:
  web:
    build: .
    restart: unless-stopped
    ports: ["80:8000"]
    volumes: ["./data:/data"]
`;
/** An app with this network cannot start on a node that lacks it. */
const EXTERNAL_NETWORK = 'networks: { default: { name: backend, external: true } }\n';

const remainingCommands = readmeCommands();
const startedAt = Date.now();
let laptop: Laptop;
let store: Awaited<ReturnType<typeof startSftpStore>> | undefined;
/** The CLI tries the nodes in this order. */
let peers = { COVEY_PEERS: '' };
let survivor = 'node1';

const log = (text: string) => LAB_OPTIONS.log(`${Math.round((Date.now() - startedAt) / 1_000)} s: ${text}`);
const hostOf = (app: string) => `${app}.up.lab`;

/** Returns the README's next command, which must start with these words. */
function nextCommand(start: string): string[] {
  const args = remainingCommands.shift() ?? [];
  expect(args.join(' ').slice(0, start.length)).toBe(start);
  return args.map((word) => word.replace('shop.example.com', hostOf('shop')));
}

/** Runs the CLI in an app's directory, asserts its exit status, and returns its output. */
async function covey(args: readonly string[], { app = 'shop', exitCode = 0 } = {}): Promise<string> {
  const result = await laptop.attempt(app, args, peers);
  log(`covey ${args.join(' ')}\n${result.all}`);
  expect(result.exitCode).toBe(exitCode);
  return result.all;
}

async function recoverOnTerminal(args: readonly string[], lost: string, exitCode: number): Promise<string> {
  const result = await laptop.onTerminal('shop', args, [[/type the names/, `${lost}\r`]], peers);
  log(`covey ${args.join(' ')}\n${result.stdout}`);
  expect(result.exitCode).toBe(exitCode);
  return result.stdout;
}

async function usePeers(...nodes: string[]): Promise<void> {
  const addresses = await Promise.all(nodes.map((node) => lab.address(node)));
  peers = { COVEY_PEERS: addresses.join() };
  survivor = nodes[0] as string;
}

const status = async () =>
  JSON.parse((await laptop.attempt('shop', ['status', '--json'], peers)).stdout) as StatusReply;

/** Waits until there is no problem, and the apps have these values. */
const waitUntilHealthy = (expected: Record<string, Partial<StatusReply['risks'][number]>>) =>
  expect
    .poll(async () => {
      const { problems, risks } = await status();
      return { problems, ...Object.fromEntries(risks.map((risk) => [risk.app, risk])) };
    }, POLL)
    .toMatchObject({ problems: [], ...expected });

const writeProject = (app: string, compose = COMPOSE_FILE) =>
  laptop.write(app, { 'compose.yaml': compose, release: 'one\n', 'data/notes': 'seeded\n' }, NOTES_TEMPLATE);

async function deploy(app: string, ...options: string[]): Promise<void> {
  await writeProject(app, app === 'blog' ? COMPOSE_FILE + EXTERNAL_NETWORK : COMPOSE_FILE);
  await covey(['up', '--domain', hostOf(app), ...options, '--yes'], { app });
}

const notesOf = async (app: string) =>
  (await fetchPage(survivor, hostOf(app), '/notes')).replaceAll('text=', '').trim().split('\n');

async function addNote(text: string): Promise<void> {
  const request = {
    host: hostOf('shop'),
    path: '/notes',
    ca: await rootCertificate(survivor),
    form: { text },
  };
  expect(await requestVia(survivor, request)).toMatchObject({ status: 201 });
}

const waitForReplicaOf = (note: string, slave: string) =>
  eventually(
    () => must(slave, 'sh', '-c', 'grep -rh text= /var/lib/buttervolume/snapshots/shop_*'),
    (notes) => notes.includes(note),
  );

const containerStart = (node: string, app: string) =>
  must(node, 'docker', 'inspect', '-f', '{{.Id}} {{.State.StartedAt}}', `${app}-web-1`);

/** Waits until the recovery's plan lists a node as lost. */
async function waitUntilLost(node: string, other: string): Promise<void> {
  await usePeers(other, node);
  const plan = async () => (await laptop.attempt('shop', ['cluster', 'recover', '--plan'], peers)).all;
  await expect.poll(plan, POLL).toContain(`Lost nodes: ${node}`);
}

/** Boots a lost node, checks that it runs no app, and lets it rejoin. */
async function bringBack(node: string): Promise<void> {
  await lab.start(node);
  const doctor = async () => Object.values(await runOn(node, ['covey', 'node', 'doctor'])).join();
  await expect.poll(doctor, POLL).toContain('The cluster was recovered on');
  expect(await must(node, 'docker', 'ps', '--format', '{{.Names}}')).not.toContain('-web-');
  await must(node, 'covey', 'cluster', 'rejoin');
}

beforeAll(async () => {
  expect(nextCommand('cluster init')).toEqual(['cluster', 'init', 'admin@node1']);
  await recreateLab(1);
  laptop = await createLaptop('node1');
  await usePeers('node1');
  await writeProject('shop');
});
afterEach(async ({ task }) => {
  log(`${task.result?.state}: ${task.name}`);
  if (task.result?.state !== 'fail') return;
  const script =
    'covey status; docker logs --tail 30 covey-peer 2>&1; docker logs --tail 10 covey-consul 2>&1';
  for (const node of await lab.machineNames())
    log(`${node}:\n${(await runOn(node, ['sh', '-c', script])).stdout}`);
});
afterAll(async () => {
  await store?.stop();
  await laptop?.remove();
  await recreateLab();
});

it('one server serves an app, and neither status nor the doctor asks for more servers', async () => {
  await covey([...nextCommand('up --domain'), '--yes']);
  expect(await notesOf('shop')).toEqual(['seeded']);
  expect(await covey(nextCommand('status'))).toMatch(/All is well\.$/);
  expect(await status()).toMatchObject({ notices: [], risks: [{ slave: '', failover: 'none' }] });
  expect(await covey(['node', 'doctor'])).not.toContain('Consul server');
});

it('one server rehearses and deploys a change without a failed request, and rolls it back with its data', async () => {
  await addNote('first');
  await laptop.write('shop', { release: 'two\n' });
  const traffic = startTraffic(hostOf('shop'), '/release', ['node1'], await rootCertificate('node1'));
  const output = await covey([...nextCommand('up --rehearse'), '--yes']).finally(traffic.end);
  expect(output).toContain('The release works on node1');
  // The deploy does not ask for a second server.
  expect(output.match(/warning:.*/g)).toEqual([expect.stringContaining('may slow down the live app')]);
  expect(await traffic.end()).toEqual({ failed: [], served: { node1: expect.any(Number) } });
  expect(await fetchPage('node1', hostOf('shop'), '/release')).toBe('two\n');
  await addNote('mistake');
  await covey([...nextCommand('rollback'), '--yes']);
  expect(await fetchPage('node1', hostOf('shop'), '/release')).toBe('one\n');
  expect(await notesOf('shop')).toEqual(['seeded', 'first']);
});

it('one server backs up the app, and verifies the backup', async () => {
  store = await startSftpStore(laptop.pathOf(''));
  await store.admit('node1');
  const command = nextCommand('backup store').with(2, store.url);
  log(await laptop.paste(`covey ${command.join(' ')}`, 'RESTIC_PASSWORD=correct horse battery staple'));
  await expect.poll(async () => (await status()).proofs, POLL).toMatchObject([{ app: 'shop', error: '' }]);
  // The backups of the later apps would only slow down the test.
  await covey(['backup', 'store', '--remove', '--yes']);
});

it('a second server gets a replica of the app, without a restart', async () => {
  const started = await containerStart('node1', 'shop');
  expect(nextCommand('node add')).toEqual(['node', 'add', 'admin@node2']);
  await lab.up(2, LAB_OPTIONS);
  for (const node of ['node1', 'node2']) await must(node, 'docker', 'network', 'create', 'backend');
  await deploy('blog', '--master', 'node1');
  await deploy('cache', '--master', 'node1', '--no-replica');
  await deploy('wiki', '--master', 'node2');
  const replicated = { slave: 'node2', failover: 'manual', restartOn: 'node2' };
  await waitUntilHealthy({
    shop: replicated,
    blog: replicated,
    wiki: { slave: 'node1', failover: 'manual' },
  });
  expect(await containerStart('node1', 'shop')).toBe(started);
  expect(await covey(['status'])).toContain('covey cluster recover');
});

it.for(['node2', 'node1'])(
  'two servers replicate while Consul is down on %s',
  async (node, { onTestFinished }) => {
    const inContainer = ['docker', 'exec', 'shop-web-1', 'sh', '-c'];
    onTestFinished(async () => {
      await must(node, 'docker', 'start', 'covey-consul');
      await waitUntilHealthy({ shop: { slave: 'node2' } });
    }, 120_000);
    await must(node, 'docker', 'kill', 'covey-consul');
    await must('node1', ...inContainer, `echo text=without-${node} > /data/outage`);
    await waitForReplicaOf(`without-${node}`, 'node2');
  },
);

it('after the loss of the first server, status and a failover name the recovery', async () => {
  await addNote('second');
  await waitForReplicaOf('second', 'node2');
  await must('node2', 'docker', 'network', 'rm', 'backend');
  // The master confirms one more note after its last contact with the slave.
  await lab.partition('node1');
  await must('node1', 'docker', 'exec', 'shop-web-1', 'sh', '-c', 'echo text=unsent >> /data/notes && sync');
  await lab.kill('node1');
  await waitUntilLost('node1', 'node2');
  expect(await covey(['status'], { exitCode: 1 })).toMatch(/shop is down.*\n.*covey cluster recover/);
  const { all } = await laptop.attempt('shop', ['failover', 'now', 'shop', '--yes'], peers);
  log(all);
  expect(all).toContain('covey cluster recover');
});

it('one command recovers the cluster, continues past a failed app, and starts no app without its data', async () => {
  const started = await containerStart('node2', 'wiki');
  const output = await recoverOnTerminal(nextCommand('cluster recover'), 'node1', 1);
  const [plan, result] = output.split('type the names');
  expect(plan).toMatch(/shop: Starts on node2\. Its replica was current \d+ (s|min)/);
  expect(plan).toContain('cache: Stays down. It has no surviving replica.');
  expect(result).toMatch(/Failed over 1 of 3 apps\.\s+blog: Stays down\..*backend/);
  expect(await notesOf('shop')).toEqual(['seeded', 'first', 'second']);
  expect(await notesOf('wiki')).toEqual(['seeded']);
  expect(await containerStart('node2', 'wiki')).toBe(started);
  expect(await covey(['status'], { exitCode: 1 })).toMatch(/cluster rejoin.*`covey cluster recover` again/);
});

it('the same command starts the failed app once its cause is fixed', async () => {
  await must('node2', 'docker', 'network', 'create', 'backend');
  expect(await recoverOnTerminal(['cluster', 'recover'], 'node1', 1)).toContain('Failed over 1 of 2 apps.');
  expect(await notesOf('blog')).toEqual(['seeded']);
  await addNote('third');
});

it('the lost server does not start its old copy if it reaches no survivor', async ({ onTestFinished }) => {
  onTestFinished(async () => {
    await lab.kill('node1');
    await lab.heal('node2');
  }, 60_000);
  await lab.partition('node2');
  await lab.start('node1');
  await eventually(
    () => readLog('node1', { since: 'start' }).catch(String),
    (text) => text.includes('the app may have failed over to node2'),
    120_000,
  );
  expect(await must('node1', 'docker', 'ps', '--format', '{{.Names}}')).not.toMatch(/shop|blog/);
});

it('the lost server returns without running an app, and then gets the replicas and its only copy back', async () => {
  await bringBack('node1');
  const replicated = { master: 'node2', slave: 'node1', failover: 'manual' };
  await waitUntilHealthy({ shop: replicated, blog: replicated, wiki: replicated });
  expect(await notesOf('cache')).toEqual(['seeded']);
  expect(await must('node1', 'docker', 'ps', '--format', '{{.Names}}')).not.toMatch(/shop|blog/);
  await waitForReplicaOf('third', 'node1');
  expect(await covey(['status'])).toContain('@+diverged');
  const saved = 'grep -rh text= /var/lib/buttervolume/snapshots/shop_*@+diverged';
  expect(await must('node1', 'sh', '-c', saved)).toContain('unsent');
});

it('after the loss of the second server, a script recovers the cluster and all apps', async () => {
  await lab.kill('node2');
  // The survivor forgets the lost node's last report, as after a power cut of both.
  await must('node1', 'docker', 'restart', 'covey-consul', 'covey-peer');
  await waitUntilLost('node2', 'node1');
  const command = ['cluster', 'recover', '--confirm-lost', 'node2', '--failover'];
  expect(await covey(command)).toMatch(
    /shop: Starts on node1\. Its replica was current.*Failed over 3 of 3/s,
  );
  expect(await notesOf('shop')).toEqual(['seeded', 'first', 'second', 'third']);
  expect(await covey(command, { exitCode: 72 })).toContain('is complete');
  await bringBack('node2');
});

it('a witness makes the failover automatic, and is refused as a slave', async () => {
  const replicated = { master: 'node1', slave: 'node2' };
  await waitUntilHealthy({ shop: replicated, blog: replicated, wiki: replicated });
  const [, , machine, ...options] = nextCommand('node add');
  expect(machine).toBe('admin@node3');
  await lab.up(3, LAB_OPTIONS);
  await must('node3', '/opt/covey/node/install.sh', ...options);
  await must('node3', 'docker', 'restart', 'covey-peer');
  await expect.poll(async () => (await status()).nodes[2], POLL).toMatchObject({ witness: true });
  await waitUntilHealthy({ shop: { failover: 'automatic', restartOn: 'node2' } });
  // The app without a replica would stay down.
  const forecast = await covey(nextCommand('status --if-lost node1'), { exitCode: 1 });
  expect(forecast).toMatch(/Apps that restart automatically.*shop +node2/s);
  expect(remainingCommands).toEqual([]);
  await lab.kill('node1');
  await usePeers('node2');
  await expect
    .poll(async () => (await status()).risks.find(({ app }) => app === 'shop'), POLL)
    .toMatchObject({ master: 'node2' });
  expect(await notesOf('shop')).toEqual(['seeded', 'first', 'second', 'third']);
  const move = ['move', 'shop', '--to', 'node2', '--replica', 'node3', '--wait'];
  expect(await covey(move, { exitCode: 72 })).toContain('witness');
});
