import { chmod, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { authorityDir, makeAuthority } from '../../../src/cli/cluster/authority.ts';
import { secure } from '../../../src/cli/cluster/secure.ts';
import { saveCluster } from '../../../src/cli/clusters.ts';
import { asCoveyError } from '../../../src/lib/errors.ts';

/**
 * In the place of SSH: a folder for each machine, whose files say what it is, and are changed by
 * what it is told to do.
 */
const SSH = `#!/bin/sh
for command in "$@"; do target=$machine machine=$command; done
cd "$MACHINES/\${target#root@}" || exit 255
case $command in
  'sh -s') cat > /dev/null; cat facts; echo "consul=$(cat state)"; [ -e unsettled ] || echo settled=yes ;;
  *'nodes --json') cat ../nodes ;;
  *'doctor --json'*) cat doctor ;;
  sed*) cat key ;;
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
const WELL = { check: 'consul', state: 'ok', found: '' };
const DOORS = { check: 'consul doors', state: 'warning', found: 'open' };
const { signal } = new AbortController();

let folder: string;
const at = (...path: string[]) => join(folder, 'machines', ...path);
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'covey-secure-'));
  vi.stubEnv('HOME', folder);
  vi.stubEnv('MACHINES', at());
  vi.stubEnv('PATH', `${folder}:${process.env.PATH}`);
  vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  await writeFile(join(folder, 'ssh'), SSH);
  await chmod(join(folder, 'ssh'), 0o755);
});
afterEach(async () => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
  await rm(folder, { recursive: true });
});

async function cluster(...names: string[]): Promise<void> {
  for (const name of names) {
    await mkdir(at(name), { recursive: true });
    const facts = ['clock=1', 'free=1', `node=${name}`, 'container=covey-consul', 'closes=yes', ''];
    await writeFile(at(name, 'facts'), facts.join('\n'));
    await writeFile(at(name, 'state'), '');
    await writeFile(at(name, 'key'), '');
    await writeFile(at(name, 'doctor'), JSON.stringify({ findings: [WELL, DOORS] }));
  }
  const nodes = names.map((name, i) => ({ name, address: `10.0.0.${i + 1}`, state: 'alive' }));
  await writeFile(at('nodes'), JSON.stringify({ nodes }));
}

const close = (...names: string[]) =>
  secure(
    names.map((name) => `root@${name}`),
    { json: false },
    signal,
  );
const done = async () => (await readFile(at('log'), 'utf8')).trim().split('\n');

it('all nodes get from one state to the next, by one key, also when it broke off', async () => {
  await cluster('a', 'b');
  await writeFile(at('b', 'fails'), '');
  await expect(close('a', 'b')).rejects.toMatchObject({
    message: expect.stringContaining(
      'Step "b ready" failed: `node/install.sh` failed on root@b with exit status 3.\n    install: no room',
    ),
    hint: expect.stringContaining('Run the same command again to resume from this step.'),
  });
  await rm(at('b', 'fails'));
  await close('a', 'b');
  const lines = (await done()).map((line) => line.split(' '));
  expect(lines.map(([name, state]) => `${name} ${state}`)).toEqual([
    ...['a ready', 'b ready', 'b ready', 'a eager', 'b eager', 'a closed', 'b closed'],
  ]);
  expect(new Set(lines.map(([, , key]) => key)).size).toBe(1);
  expect(Buffer.from(lines[0]?.[2] ?? '', 'base64')).toHaveLength(32);
  await close('a', 'b');
  expect(await done()).toHaveLength(7);
});

it('no further node starts its Consul anew before the last one is well again', async () => {
  await cluster('a', 'b');
  const findings = [DOORS, { check: 'consul', state: 'error', found: 'no leader' }];
  await writeFile(at('a', 'after'), JSON.stringify({ findings }));
  const targets = ['root@a', 'root@b'];
  await expect(secure(targets, { json: false, patience: 1 }, signal)).rejects.toMatchObject({
    code: 'timeout',
    message: 'Step "a ready" failed: Consul is still unhealthy after its restart:\n  consul: no leader',
  });
  expect(await done()).toHaveLength(1);
});

it('who adds nodes from here gives them what the cluster has by then', async () => {
  await cluster('a');
  const dir = authorityDir('office');
  const authority = await makeAuthority(dir, '10.0.0.1', '');
  await saveCluster({ name: 'office', peers: ['10.0.0.1:7700'], keys: await authority.operator() });
  // As an earlier version kept it.
  const before = (await readFile(join(dir, 'node.env'), 'utf8')).replace('CONSUL=closed\n', '');
  await writeFile(join(dir, 'node.env'), before);
  await writeFile(at('a', 'facts'), `authority=${authority.digest}\n`, { flag: 'a' });
  await close('a');
  const [, , key] = (await done())[0]?.split(' ') ?? [];
  const settings = await readFile(join(dir, 'node.env'), 'utf8');
  expect(settings.trim().split('\n').toSorted()).toEqual([
    ...['ADDRESS=10.0.0.1', 'CERTIFICATES=', 'CONSUL=closed', `ENCRYPT=${key}`],
  ]);
});

it.each([
  [['a'], async () => undefined, 'b (10.0.0.2) is also a node of the cluster. Add it to the command.'],
  [['a', 'a', 'b'], async () => undefined, 'a is listed twice'],
  [
    ['a', 'b'],
    () => writeFile(at('b', 'facts'), 'clock=1\nfree=1\nnode=b\ncontainer=covey-consul\n'),
    'root@b has an older version of covey',
  ],
  [['a', 'b'], () => writeFile(at('b', 'facts'), 'clock=1\nfree=1\n'), 'root@b is not a running node'],
  [
    ['a', 'b'],
    async () => {
      await writeFile(at('a', 'key'), 'one\n');
      await writeFile(at('b', 'key'), 'another\n');
    },
    'the nodes have different gossip keys',
  ],
  [
    ['a', 'b'],
    () => writeFile(at('b', 'doctor'), JSON.stringify({ findings: [WELL] })),
    'The peer on b is older than the installed files',
  ],
  [
    ['a', 'b'],
    () => {
      const findings = [DOORS, { check: 'consul', state: 'error', found: 'no leader' }];
      return writeFile(at('b', 'doctor'), JSON.stringify({ findings }));
    },
    'b: consul: no leader',
  ],
])('%j are not closed, and nothing changes: %#', async (names, make, reason) => {
  await cluster('a', 'b');
  await make();
  const failure = await close(...names).catch((thrown: unknown) => thrown);
  expect(failure).toMatchObject({ code: 'refused', hint: expect.stringContaining('Nothing was changed') });
  const { message } = asCoveyError(failure);
  expect(message).toContain('Cannot secure the cluster:');
  expect(message).toContain(reason);
  await expect(done()).rejects.toThrow('ENOENT');
});
