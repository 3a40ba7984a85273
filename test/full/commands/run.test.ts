import { afterAll, beforeAll, expect, it } from 'vitest';
import { push, REGISTRY, startRegistry, stopRegistry } from '../../e2e/registry.ts';
import { covey, eventually, must, record, runOn } from '../../e2e/support.ts';
import { createLaptop, type Laptop, removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';

const APP = 'one-off';
const TENANT = 'runner';
const OTHER_TENANT = 'bystander';
const BASE = `${REGISTRY}/debian:1`;

/** The service `local` serves a greeting on its loopback address only. */
const COMPOSE_FILE = `services:
  web:
    build: .
    restart: unless-stopped
    ports: ["80:8000"]
    environment: { DATABASE_URL: "postgres://notes:\${PASSWORD}@db/notes" }
    volumes: ["data:/data"]
  local:
    build: .
    init: true
    restart: unless-stopped
    command: [perl, /srv/local.pl]
volumes:
  data:
`;
const LOCAL_SERVER = `use IO::Socket::INET;
my $server = IO::Socket::INET->new(LocalAddr => '127.0.0.1:9000', Listen => 8) or die;
while (my $client = $server->accept) {
    while (<$client>) { last if /^\\r?$/ }
    print {$client} "HTTP/1.0 200 OK\\r\\n\\r\\nloopback";
    close $client;
}
`;

let laptop: Laptop;
const tokens = new Map<string, string>();

const cliAs = (user: string, ...args: string[]) =>
  laptop.attempt(APP, args, { COVEY_TOKEN: tokens.get(user) ?? '' });
const runScript = (script: string) => cliAs(TENANT, 'run', APP, 'web', '--', 'sh', '-c', script);
const temporaryOn = (node: string) =>
  must(node, 'docker', 'ps', '--all', '--quiet', '--filter', 'label=covey.temporary');

/** Resolves with the first output of a running command. Rejects if it exits without any. */
const firstOutput = (command: ReturnType<typeof cliAs>) =>
  new Promise<string>((resolve, reject) => {
    command.stdout.once('data', (data) => resolve(`${data}`));
    void command.then(({ all }) => reject(new Error(`The command has exited: ${all}`)));
  });

async function forwardPort(target: string) {
  const command = cliAs(TENANT, 'port-forward', APP, `0:${target}`, '--json');
  const { localPort } = JSON.parse(await firstOutput(command)).listening;
  const get = async (path: string) => (await fetch(`http://127.0.0.1:${localPort}${path}`)).text();
  return { command, get };
}

async function removeAll(): Promise<void> {
  await removeApp(APP);
  for (const user of [TENANT, OTHER_TENANT]) await covey('node1', 'user', 'remove', user);
}

beforeAll(async () => {
  laptop = await createLaptop();
  await removeAll();
  await startRegistry('node1');
  await push('node1', 'debian:trixie-slim', BASE);
  for (const user of [TENANT, OTHER_TENANT]) {
    const limits = ['--repo', 'covey:*', '--domain', `*.${user}.lab`];
    await must('node1', 'covey', 'user', 'add', user, '--role', 'tenant', ...limits);
    tokens.set(user, (await must('node1', 'covey', 'token', 'add', user)).trim());
  }
  const files = {
    'compose.yaml': COMPOSE_FILE,
    'local.pl': LOCAL_SERVER,
    Dockerfile: `FROM ${BASE}\nCOPY server.pl local.pl release /srv/\nCMD ["perl", "/srv/server.pl"]\n`,
  };
  await laptop.write(APP, files, NOTES_TEMPLATE);
  const options = ['--generate', 'PASSWORD', '--master', 'node1', '--slave', 'node2', '--yes'];
  const { exitCode, all } = await cliAs(TENANT, 'up', '--domain', `www.${TENANT}.lab`, ...options);
  if (exitCode !== 0) throw new Error(all);
});
afterAll(async () => {
  await removeAll();
  await stopRegistry('node1');
  await laptop.remove();
});

it("a tenant runs a command with the app's variables, volume and network", async () => {
  const script = 'echo "$DATABASE_URL"; getent hosts local && echo first > /data/notes; exit 3';
  expect(await runScript(script)).toMatchObject({
    exitCode: 3,
    stdout: expect.stringMatching(/^postgres:\/\/notes:.+@db/),
  });
  const piped = await runOn('node3', ['covey', 'run', APP, 'web', '--', 'cat', '/data/notes', '-'], {
    input: 'given',
  });
  expect(piped).toMatchObject({ exitCode: 0, stdout: 'first\ngiven' });
  expect(await temporaryOn('node1')).toBe('');
});

it('another tenant can neither run a command nor forward a port', async () => {
  for (const args of [
    ['run', APP, 'web', '--', 'true'],
    ['port-forward', APP, '0:web:8000'],
  ])
    expect((await cliAs(OTHER_TENANT, ...args)).stderr).toContain(`There is no app ${APP}`);
});

it('a move terminates a run without losing its writes, and a forwarded port follows the app', async () => {
  const web = await forwardPort('web:8000');
  expect(await web.get('/notes')).toBe('first\n');
  const writer = runScript('i=0; while i=$((i+1)); echo $i >> /data/notes; do echo $i; sleep 0.2; done');
  await firstOutput(writer);
  expect(
    await must('node2', 'covey', 'exec', APP, '--service', 'web', '--', 'cat', '/proc/1/cmdline'),
  ).toContain('server.pl');

  await must('node3', 'covey', 'move', APP, '--to', 'node2');
  const { exitCode, stdout, stderr } = await writer;
  expect(exitCode).not.toBe(0);
  expect(stderr).toContain('The command was terminated');
  expect(await record(APP)).toMatchObject({ master: 'node2' });
  expect(await temporaryOn('node1')).toBe('');
  expect(await web.get('/notes')).toContain(`first\n${stdout}\n`);

  web.command.kill('SIGINT');
  expect((await web.command).exitCode).toBe(0);
  const { operations } = JSON.parse(await must('node3', 'covey', 'history', APP, '--json', '--limit', '4'));
  const names = operations.map(({ operation }: { operation: string }) => operation);
  expect(names).toEqual(['run', 'port-forward', 'run', 'deploy']);
});

it("forwards to a container's loopback, and reports a port on which nothing listens", async () => {
  const local = await forwardPort('local:9000');
  expect(await local.get('/')).toBe('loopback');
  const unused = await forwardPort('local:9001');
  const failure = firstOutput(unused.command);
  await expect(unused.get('/')).rejects.toThrow();
  expect(await failure).toContain('Nothing listens on port 9001');
  for (const { command } of [local, unused]) command.kill('SIGINT');
});

it('a run works on a stopped app, and its container is removed after a crash of the peer', async () => {
  await must('node3', 'covey', 'stop', APP);
  expect((await cliAs(TENANT, 'port-forward', APP, '0:web:8000')).stderr).toContain('is stopped');
  const running = runScript('head -n 1 /data/notes; exec sleep 600');
  expect(await firstOutput(running)).toBe('first\n');
  await must('node2', 'docker', 'restart', '--time', '0', 'covey-peer');
  expect((await running).exitCode).not.toBe(0);
  expect(
    await eventually(
      () => temporaryOn('node2'),
      (ids) => ids === '',
    ),
  ).toBe('');
  await eventually(
    () => covey('node2', 'health'),
    ({ exitCode }) => exitCode === 0,
  );
});
