import { chmod, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { clusterCaDir, createClusterCa } from '../../../src/cli/cluster/cluster-ca.ts';
import { secureCluster } from '../../../src/cli/cluster/secure.ts';
import { saveCluster } from '../../../src/cli/clusters.ts';
import { asCoveyError } from '../../../src/lib/errors.ts';

/**
 * A fake `ssh`. Each machine is a directory whose files describe its state, and commands change
 * those files.
 */
const SSH = `#!/bin/sh
for command in "$@"; do target=$machine machine=$command; done
cd "$MACHINES/\${target#root@}" || exit 255
case $command in
  *'sh -s --') cat > /dev/null; cat facts; echo "consul=$(cat state)"; [ -e unsettled ] || echo settled=yes ;;
  *'node list --json') cat ../nodes ;;
  *'doctor --json'*) cat doctor ;;
  *'sed -n'*) cat key ;;
  *COVEY_ENCRYPT*)
    state=\${command##* }
    cat > key
    echo "\${target#root@} $state $(cat key)" >> ../log
    echo "$state" > state
    # Its settings are written by then, and Consul has not read them.
    [ ! -e fails ] || { touch unsettled; echo 'install: no room'; exit 3; }
    rm -f unsettled
    [ ! -e after ] || mv after doctor
    ;;
  *) echo "unexpected: $command" >&2; exit 1 ;;
esac
`;
const CONSUL_OK = { check: 'consul', state: 'ok', found: '' };
const CONSUL_OPEN = { check: 'consul doors', state: 'warning', found: 'open' };
const { signal } = new AbortController();

let directory: string;
const machinePath = (...path: string[]) => join(directory, 'machines', ...path);
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-secure-'));
  vi.stubEnv('HOME', directory);
  vi.stubEnv('MACHINES', machinePath());
  vi.stubEnv('PATH', `${directory}:${process.env.PATH}`);
  vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  await writeFile(join(directory, 'ssh'), SSH);
  await chmod(join(directory, 'ssh'), 0o755);
});
afterEach(async () => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
  await rm(directory, { recursive: true });
});

async function createMachines(...names: string[]): Promise<void> {
  for (const name of names) {
    await mkdir(machinePath(name), { recursive: true });
    const facts = ['clock=1', 'free=1', `node=${name}`, 'container=covey-consul', ''];
    await writeFile(machinePath(name, 'facts'), facts.join('\n'));
    await writeFile(machinePath(name, 'state'), '');
    await writeFile(machinePath(name, 'key'), '');
    await writeFile(machinePath(name, 'doctor'), JSON.stringify({ findings: [CONSUL_OK, CONSUL_OPEN] }));
  }
  const nodes = names.map((name, i) => ({ name, address: `10.0.0.${i + 1}`, state: 'alive' }));
  await writeFile(machinePath('nodes'), JSON.stringify({ nodes }));
}

const secureMachines = (...names: string[]) =>
  secureCluster(
    names.map((name) => `root@${name}`),
    { json: false },
    signal,
  );
const readLog = async () => (await readFile(machinePath('log'), 'utf8')).trim().split('\n');

it('moves all nodes through each state with one key, and resumes after a failure', async () => {
  await createMachines('a', 'b');
  await writeFile(machinePath('b', 'fails'), '');
  await expect(secureMachines('a', 'b')).rejects.toMatchObject({
    message: expect.stringContaining(
      'Step "b ready" failed: `node/install.sh` failed on root@b with exit status 3.\n    install: no room',
    ),
    hint: expect.stringContaining('Run the same command again to resume from this step.'),
  });
  await rm(machinePath('b', 'fails'));
  await secureMachines('a', 'b');
  const lines = (await readLog()).map((line) => line.split(' '));
  expect(lines.map(([name, state]) => `${name} ${state}`)).toEqual([
    ...['a ready', 'b ready', 'b ready', 'a eager', 'b eager', 'a closed', 'b closed'],
  ]);
  expect(new Set(lines.map(([, , key]) => key)).size).toBe(1);
  expect(Buffer.from(lines[0]?.[2] ?? '', 'base64')).toHaveLength(32);
  await secureMachines('a', 'b');
  expect(await readLog()).toHaveLength(7);
});

it("restarts Consul's leader first", async () => {
  await createMachines('a', 'b');
  const doctor = JSON.stringify({ findings: [{ ...CONSUL_OK, subject: '10.0.0.2' }, CONSUL_OPEN] });
  for (const name of ['a', 'b']) await writeFile(machinePath(name, 'doctor'), doctor);
  await writeFile(machinePath('b', 'facts'), 'nodeAddress=10.0.0.2\n', { flag: 'a' });
  await secureMachines('a', 'b');
  expect((await readLog()).map((line) => line[0]).join('')).toBe('abbaba');
});

it("does not restart the next node's Consul until the previous one is healthy", async () => {
  await createMachines('a', 'b');
  const findings = [CONSUL_OPEN, { check: 'consul', state: 'error', found: 'no leader' }];
  await writeFile(machinePath('a', 'after'), JSON.stringify({ findings }));
  const targets = ['root@a', 'root@b'];
  await expect(secureCluster(targets, { json: false, timeoutMs: 1 }, signal)).rejects.toMatchObject({
    code: 'timeout',
    message: 'Step "a ready" failed: Consul is still unhealthy after its restart:\n  consul: no leader',
  });
  expect(await readLog()).toHaveLength(1);
});

it('updates the locally stored settings for nodes that are added later', async () => {
  await createMachines('a');
  const dir = clusterCaDir('office');
  const ca = await createClusterCa(dir, '10.0.0.1', '');
  await saveCluster({ name: 'office', peers: ['10.0.0.1:7700'], keys: await ca.operator() });
  // Earlier versions did not store this setting.
  const before = (await readFile(join(dir, 'node.env'), 'utf8')).replace('CONSUL=closed\n', '');
  await writeFile(join(dir, 'node.env'), before);
  await writeFile(machinePath('a', 'facts'), `authority=${ca.digest}\n`, { flag: 'a' });
  await secureMachines('a');
  const [, , key] = (await readLog())[0]?.split(' ') ?? [];
  const settings = await readFile(join(dir, 'node.env'), 'utf8');
  expect(settings.trim().split('\n').toSorted()).toEqual([
    ...['ADDRESS=10.0.0.1', 'CERTIFICATES=', 'CONSUL=closed', `ENCRYPT=${key}`],
    'SUBNET=172.29.0.0/16',
  ]);
});

it.each([
  [['a'], async () => undefined, 'b (10.0.0.2) is also a node of the cluster. Add it to the command.'],
  [['a', 'a', 'b'], async () => undefined, 'a is listed twice'],
  [
    ['a', 'b'],
    () => writeFile(machinePath('b', 'facts'), 'clock=1\nfree=1\n'),
    'root@b is not a running node',
  ],
  [
    ['a', 'b'],
    async () => {
      await writeFile(machinePath('a', 'key'), 'one\n');
      await writeFile(machinePath('b', 'key'), 'another\n');
    },
    'the nodes have different gossip keys',
  ],
  [
    ['a', 'b'],
    () => writeFile(machinePath('b', 'doctor'), JSON.stringify({ findings: [CONSUL_OK] })),
    'The peer on b is older than the installed files',
  ],
  [
    ['a', 'b'],
    () => {
      const findings = [CONSUL_OPEN, { check: 'consul', state: 'error', found: 'no leader' }];
      return writeFile(machinePath('b', 'doctor'), JSON.stringify({ findings }));
    },
    'b: consul: no leader',
  ],
])('rejects the machines %j and changes nothing: case %#', async (names, prepare, reason) => {
  await createMachines('a', 'b');
  await prepare();
  const failure = await secureMachines(...names).catch((thrown: unknown) => thrown);
  expect(failure).toMatchObject({ code: 'refused', hint: expect.stringContaining('Nothing was changed') });
  const { message } = asCoveyError(failure);
  expect(message).toContain('Cannot secure the cluster:');
  expect(message).toContain(reason);
  await expect(readLog()).rejects.toThrow('ENOENT');
});
