// The lab's git server stands for a host on the internet.
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { images, names } from '../../../lab/settings.ts';
import { projectOf } from '../../../src/app/identity.ts';
import { waitForPeer } from '../../e2e/peer-settings.ts';
import { eventually, must, runOn } from '../../e2e/support.ts';
import { ON_NODES, useProject } from './use-project.ts';

const APP = 'caller';
const HOST = 'caller.covey.test';
const OUTSIDE = `${names.git}.${names.network}`;
const MASTER = `${names.machine('node1')}.${names.network}`;
const { covey, attempt, write } = useProject(APP);

/** Connects to each target when it starts, and serves the reached ones as the title of its page. */
const SERVER = `
const { connect } = require('node:net');
const reaches = (target) => new Promise((resolve) => {
  const [host, port] = target.split(':');
  const socket = connect({ host, port, signal: AbortSignal.timeout(3000) });
  socket.on('data', () => resolve(true)).on('error', () => resolve(false)).on('close', () => resolve(false));
  socket.write('GET / HTTP/1.0\\r\\n\\r\\n');
});
const targets = Object.entries(JSON.parse(process.env.TARGETS));
Promise.all(targets.map(async ([name, target]) => ((await reaches(target)) ? name : []))).then((all) => {
  const reached = all.flat();
  if (process.env.NEEDS && !reached.includes(process.env.NEEDS)) throw new Error('no license');
  const page = '<title>reached: ' + reached.join(' ') + '</title>';
  require('node:http').createServer((_, response) => response.end(page)).listen(8000);
});`;

async function writeProject(allowed: string[], variables: object = {}, keys: object = {}): Promise<void> {
  const targets = {
    web: `${OUTSIDE}:80`,
    ssh: `${OUTSIDE}:22`,
    master: `${MASTER}:80`,
    slave: `${await lab.address('node2')}:80`,
  };
  const web = {
    image: images.node,
    command: ['node', '/app/server.cjs'],
    init: true,
    restart: 'unless-stopped',
    volumes: ['./server.cjs:/app/server.cjs:ro', 'data:/data'],
    environment: { TARGETS: JSON.stringify(targets), ...variables },
    ...keys,
  };
  const project = {
    services: { web },
    volumes: { data: null },
    'x-covey': { rehearsal: { 'allow-hosts': allowed } },
  };
  await write({ 'compose.yaml': JSON.stringify(project), 'server.cjs': SERVER });
}

beforeAll(async () => {
  await lab.copyImageToMachines(images.node);
  await writeProject([]);
  await covey('up', '--domain', `${HOST}=web:8000`, ...ON_NODES);
});

it('a release that needs a host fails the rehearsal, and the hint names the setting', async () => {
  await writeProject([], { NEEDS: 'web' });
  const { exitCode, all } = await attempt('up', '--rehearse');
  expect(exitCode).toBe(2);
  expect(all).toMatch(/no license.*x-covey\.rehearsal\.allow-hosts/s);
});

it('a failed rehearsal names the key that the copy lacks, and does not blame the release', async () => {
  await writeProject([], { NEEDS: 'web' }, { mac_address: '02:00:00:00:00:07' });
  const { all } = await attempt('up', '--rehearse');
  expect(all).toContain('The copy ran without `services.web.mac_address`');
  expect(all).not.toContain('failed the rehearsal');
});

/** Returns what a new container of a copy prints, and destroys the copy. */
async function reachedBy(copy: string): Promise<string> {
  const script = "fetch('http://127.0.0.1:8000').then((page) => page.text()).then(console.log)";
  const page = await covey('exec', copy, 'web', '--', 'node', '-e', script);
  await covey('app', 'destroy', copy, '--yes', '--wait');
  return /reached: ([^<]*)/.exec(page)?.[1] ?? page;
}

it('a preview reaches nothing outside, unless it is online', async () => {
  // An online preview must not name a node.
  await writeProject([], { TARGETS: JSON.stringify({ web: `${OUTSIDE}:80` }) });
  expect(await covey('app', 'preview', APP, '.')).toContain('no outbound network');
  expect(await reachedBy(`${APP}_preview`)).toBe('');
  await covey('app', 'preview', APP, '.', '--online');
  expect(await reachedBy(`${APP}_preview`)).toBe('web');
});

it('a copy from a backup has the data and reaches nothing outside, unless it is online', async () => {
  const backups = '/var/lib/buttervolume/caller-backups';
  onTestFinished(async () => {
    await must('node1', 'consul', 'kv', 'delete', 'covey/backup-store');
    for (const node of ['node1', 'node2', 'node3']) await must(node, 'rm', '-rf', backups);
  });
  await covey('exec', APP, 'web', '--', 'touch', '/data/saved');
  // The replica node uploads the backup, and only that node has the directory.
  await must('node2', 'mkdir', backups);
  const setStore = ['covey', 'backup', 'store', backups, '--between', '01:00-01:01', '--zone', 'UTC'];
  const stored = await runOn('node2', setStore, { input: 'RESTIC_PASSWORD=correct horse battery' });
  expect(stored.exitCode, stored.stderr).toBe(0);
  await must('node2', 'covey', 'backup', 'create', APP);
  const restore = (...flags: string[]) =>
    must('node2', 'covey', 'backup', 'restore', 'second', '--from', APP, '--yes', ...flags);
  await restore();
  await covey('env', 'set', 'second', 'NOTE=changed');
  expect(await covey('exec', 'second', 'web', '--', 'ls', '/data')).toBe('saved');
  expect(await covey('domain', 'list', 'second')).toMatch(new RegExp(`second.${HOST}.*sign-in`));
  expect(await reachedBy('second')).toBe('');
  await restore('--online');
  expect(await reachedBy('second')).toContain('web');
});

it('a rehearsal reaches the hosts that its own release allows, but no other port and no node', async () => {
  await writeProject([OUTSIDE, MASTER], { NEEDS: 'web' });
  const output = await covey('up', '--rehearse');
  expect(output).toContain('“reached: web”');
  expect(output).toContain(`allowed hosts: ${OUTSIDE}, ${MASTER}`);
  expect(await must('node2', 'docker', 'ps', '--all', '--quiet', '--filter', 'name=covey-relay')).toBe('');
});

it('a kept rehearsal reaches the same hosts, also after a reboot of its node', async () => {
  await covey('up', '--rehearse', '--keep');
  const apps: { name: string; trial: { of: string } | null }[] = JSON.parse(
    await covey('app', 'list', '--json'),
  ).apps;
  const preview = apps.find(({ trial }) => trial?.of === APP)?.name ?? '';
  onTestFinished(async () => void (await covey('app', 'destroy', preview, '--yes', '--wait')), 120_000);
  // Caddy requests the container, because the site needs a sign-in.
  const get = `exec 3<>/dev/tcp/${projectOf(preview)}-web-1/8000; printf 'GET / HTTP/1.0\\r\\n\\r\\n' >&3; cat <&3`;
  const page = () => must('node2', 'docker', 'exec', 'covey-caddy', 'bash', '-c', get).catch(String);
  expect(await page()).toContain('reached: web<');
  const print =
    "fetch('http://' + process.argv[1]).then(() => console.log('open'), () => console.log('closed'))";
  const fromOneOff = (host: string) => covey('run', preview, 'web', '--', 'node', '-e', print, host);
  expect(await fromOneOff(OUTSIDE)).toContain('open');
  expect(await fromOneOff(await lab.address('node1'))).toContain('closed');

  onTestFinished(async () => {
    await lab.start('node2');
    await waitForPeer('node2');
  }, 240_000);
  await lab.kill('node2');
  await lab.start('node2');
  const rules = () =>
    must('node2', 'docker', 'exec', 'covey-peer', 'iptables-nft', '-t', 'mangle', '-S').catch(String);
  await eventually(rules, (text) => text.includes('cvt-off+'), 120_000, 1_000);
  await eventually(page, (text) => text.includes('reached: web<'), 120_000, 1_000);
  await eventually(
    () => fromOneOff(OUTSIDE).catch(String),
    (text) => text.includes('open'),
    60_000,
    1_000,
  );
});
