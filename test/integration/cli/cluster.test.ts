import { X509Certificate } from 'node:crypto';
import { chmod, copyFile, mkdir, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { execa } from 'execa';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { aptInstall } from '../../../lab/host/apt.ts';
import { authorityDir, makeAuthority, openAuthority } from '../../../src/cli/cluster/authority.ts';
import { nodeFiles } from '../../../src/cli/cluster/files.ts';
import { membersOf, reachedBy, untilWell } from '../../../src/cli/cluster/join.ts';
import { waysTo } from '../../../src/cli/cluster/set-up.ts';
import { destinationOf, machineAt } from '../../../src/cli/cluster/ssh.ts';
import { initCa } from '../../../src/rpc/ca.ts';
import { type Sshd, startSshd } from '../../support/sshd.ts';
import { silentPort } from '../peer/silent-port.ts';
import { createCleanup } from '../peer/support.ts';
import { certificates, start, useCertificates } from './runs.ts';

useCertificates();

let folder: string;
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'covey-cluster-'));
});
afterAll(() => rm(folder, { recursive: true }));
afterEach(() => vi.unstubAllEnvs());
const { signal } = new AbortController();

describe('a machine', () => {
  let sshd: Sshd;
  beforeAll(async () => {
    await aptInstall(['openssh-server']);
    sshd = (await startSshd(folder)) as Sshd;
  }, 300_000);
  afterAll(() => sshd?.stop());

  /** The user's `ssh`, with these settings in the place of his own. */
  async function withSettings(text: string): Promise<void> {
    const programs = await mkdtemp(join(folder, 'programs-'));
    const config = join(programs, 'config');
    await writeFile(config, text);
    await writeFile(join(programs, 'ssh'), `#!/bin/sh\nexec /usr/bin/ssh -F ${config} "$@"\n`);
    await chmod(join(programs, 'ssh'), 0o755);
    vi.stubEnv('PATH', `${programs}:${process.env.PATH}`);
  }

  it('gets words as they are, and the input', async () => {
    await withSettings(await readFile(sshd.config, 'utf8'));
    expect(await destinationOf('root@bench', signal)).toBe('127.0.0.1');
    const machine = machineAt('root@bench');
    const argv = ['sh', '-c', 'printf "%s|" "$@"; cat', 'sh', "it's", '$HOME *', 'two\nlines'];
    expect(await machine.run(argv, { what: 'it', signal, input: 'the input' })).toBe(
      "it's|$HOME *|two\nlines|the input",
    );
    const lines: string[] = [];
    const onLine = (line: string) => lines.push(line);
    await machine.run(['printf', 'a\\nb\\n'], { what: 'it', signal, onLine });
    expect(lines).toEqual(['a', 'b']);
    const failing = machine.run(['sh', '-c', 'echo no room >&2; exit 3'], { what: 'The copy', signal });
    await expect(failing).rejects.toMatchObject({
      message: 'The copy failed on root@bench with exit status 3.\n    no room',
    });
  });

  it('that knows no key of ours, or is not known, is none to get into', async () => {
    const settings = await readFile(sshd.config, 'utf8');
    const ask = () => machineAt('root@bench').run(['true'], { what: 'it', signal });
    await withSettings(settings.replace(/IdentityFile .*/, 'IdentityFile /dev/null\n  IdentitiesOnly yes'));
    await expect(ask()).rejects.toMatchObject({ hint: expect.stringContaining('ssh-copy-id root@bench') });
    await withSettings(settings.replace('StrictHostKeyChecking no', 'StrictHostKeyChecking yes'));
    await expect(ask()).rejects.toMatchObject({ hint: expect.stringContaining('compare the fingerprint') });
  });

  it('that breaks the connection is one to call again', async () => {
    await withSettings(await readFile(sshd.config, 'utf8'));
    // The process of the server that serves this connection.
    const cut = machineAt('root@bench').run(['sh', '-c', 'kill -9 $PPID; sleep 60'], { what: 'it', signal });
    await expect(cut).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining('The SSH connection to root@bench'),
      hint: expect.stringContaining('run the command again to resume'),
    });
  });
});

describe('the authority of a cluster', () => {
  const nodeAt = (name: string, address: string) => ({ name, address, reached: address });

  it('is made once, and makes what nodes join with', async () => {
    vi.stubEnv('HOME', folder);
    const dir = authorityDir('office');
    expect(dir).toBe(join(folder, '.covey/authorities/office'));
    expect(await openAuthority(dir)).toBeUndefined();
    const made = await makeAuthority(dir, '10.0.0.1', 'internal');
    const { digest, first } = (await openAuthority(dir)) ?? {};
    expect({ digest, first }).toEqual({ digest: made.digest, first: '10.0.0.1' });

    const began = await made.bundle(nodeAt('a', '10.0.0.1'), []);
    expect(began).toMatch(
      /^NAME=a\nADDRESS=10.0.0.1\nJOIN=\nEXPECT=2\nENCRYPT=.{44}\nCONSUL=closed\nCERTIFICATES=internal$/m,
    );
    const joined = await made.bundle(nodeAt('c', '10.0.0.3'), ['10.0.0.1', '10.0.0.2']);
    expect(joined).toContain('\nADDRESS=10.0.0.3\nJOIN=10.0.0.1,10.0.0.2\n');
    const key = /^ENCRYPT=.*$/m;
    expect(key.exec(joined)?.[0]).toBe(key.exec(began)?.[0]);
    // The same as long as it is good.
    expect((await made.operator()).cert).toBe((await made.operator()).cert);
  });

  it('takes the place of none that is there', async () => {
    vi.stubEnv('HOME', folder);
    const dir = authorityDir('club');
    const { key } = await initCa({ dir });
    const before = await readFile(key, 'utf8');
    await makeAuthority(dir, '10.0.0.1', '');
    expect(await readFile(key, 'utf8')).toBe(before);
  });

  it('needs a place and a name', () => {
    expect(() => authorityDir('../x')).toThrow('"../x" is not a valid cluster name.');
    vi.stubEnv('HOME', '');
    expect(() => authorityDir('office')).toThrow('Cannot locate the directory for saved clusters');
  });
});

it('what is brought to a node is the package, the same for the same files', async () => {
  const root = join(folder, 'package');
  await expect(nodeFiles(root)).rejects.toThrow(`${root} contains no built package.`);
  const manifest = await readFile('package.json', 'utf8');
  const named: string[] = JSON.parse(manifest).files.map((each: string) => each.replaceAll('**', 'a'));
  const files = [...named.filter((each) => /[.*]/.test(each)), 'bin/covey', 'node/look.sh', 'dist/peer.js'];
  const paths = [...files.map((each) => each.replace('*', 'sh')), 'Dockerfile', 'LICENSE'];
  for (const path of [...paths, 'src/cli/completion/complete.ts']) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), path);
  }
  await writeFile(join(root, 'package.json'), manifest);
  const { archive, digest } = await nodeFiles(root);
  const text = gunzipSync(archive).toString();
  // The manifest names some of them too; behind an entry there is a NUL.
  for (const path of paths) expect(text).toContain(`${path}\0`);
  expect(text).not.toContain('complete.ts');
  expect((await nodeFiles(root)).digest).toBe(digest);
  await writeFile(join(root, 'dist/peer.js'), 'changed');
  expect((await nodeFiles(root)).digest).not.toBe(digest);
});

describe('join.sh', () => {
  /** On a machine whose install.sh says how it was called; returns that. */
  async function called(args: string[], input: string): Promise<string> {
    const own = await mkdtemp(join(folder, 'join-'));
    await copyFile('node/join.sh', join(own, 'join.sh'));
    const says = 'echo "install: $*"; [ "$1" != --bundle ] || cat "$2"; exit 3';
    await writeFile(join(own, 'install.sh'), says);
    const script = 'mount -t tmpfs none /run; mount -t tmpfs none /var/log; exec sh "$@"';
    const argv = ['--mount', '--propagation', 'private', 'sh', '-euc', script, 'sh', join(own, 'join.sh')];
    const { stdout, exitCode } = await execa('unshare', [...argv, ...args], { input, reject: false });
    expect(exitCode).toBe(3);
    return stdout;
  }

  it('hands on a bundle and removes it, or leaves a node its settings', async () => {
    const said = await called(['--start'], 'KEY');
    expect(said).toMatch(/^install: --bundle [/]\S+ --start\nKEY$/);
    await expect(stat(said.split(' ')[2] ?? '')).rejects.toThrow('ENOENT');
    expect(await called(['--same', '--start'], '')).toBe('install: --start');
  });
});

describe('a node', () => {
  const node = { name: 'node1', address: '127.0.0.1' };
  const finding = { node: 'node1', check: 'consul', found: 'no leader', hint: 'wait' };

  it('is waited for until its doctor finds no error', async () => {
    const states = ['error', 'error', 'warning'];
    const Doctor = async () => ({ findings: [{ ...finding, state: states.shift() ?? 'ok' }] });
    const { port } = await start({ Doctor });
    const alice = await operator('dave');
    await untilWell(node, alice, signal, { port });
    expect(states).toEqual([]);
  });

  it('that does not become well, or does not answer, says why', async () => {
    const served = await start({ Doctor: async () => ({ findings: [{ ...finding, state: 'error' }] }) });
    const alice = await operator('erin');
    const options = { port: served.port, patience: 1 };
    await expect(untilWell(node, alice, signal, options)).rejects.toMatchObject({
      message: 'node1 is running but unhealthy:\n  consul: no leader. Fix: wait',
    });
    await served.stop(0);
    await expect(untilWell(node, alice, signal, options)).rejects.toThrow(
      `Cannot reach node1 at 127.0.0.1:${served.port}: `,
    );
    await expect(membersOf([`127.0.0.1:${served.port}`], alice, signal)).rejects.toThrow(
      'Cannot reach any node of the cluster',
    );
  });

  it('is reached by the first address that answers, also before its peer runs', async () => {
    const cleanup = createCleanup();
    try {
      const port = await silentPort(cleanup);
      expect(await reachedBy(['127.0.0.1'], { port, patience: 200 })).toBeUndefined();
      // Nobody listens there.
      expect(await reachedBy(['127.0.0.1', '127.0.0.2'], { port, patience: 200 })).toBe('127.0.0.2');
    } finally {
      await cleanup.run();
    }
  });

  it('may have another address for the command than for the nodes, and its certificate has both', async () => {
    expect(await waysTo('10.0.0.1', '127.0.0.2')).toEqual(['10.0.0.1', '127.0.0.2']);
    expect(await waysTo('10.0.0.1', '10.0.0.1')).toEqual(['10.0.0.1']);
    expect(await waysTo('10.0.0.1', 'bench.invalid')).toEqual(['10.0.0.1']);
    vi.stubEnv('HOME', folder);
    const authority = await makeAuthority(authorityDir('nat'), '10.0.0.1', '');
    const bundle = await authority.bundle({ name: 'a', address: '10.0.0.1', reached: '203.0.113.1' }, []);
    const [, certificate = ''] = /^== node[.]pem\n(.+?\n-----END CERTIFICATE-----)/ms.exec(bundle) ?? [];
    const { subjectAltName } = new X509Certificate(certificate);
    expect(subjectAltName).toMatch(/IP Address:10[.]0[.]0[.]1, IP Address:203[.]0[.]113[.]1$/);
  });

  it('names those that have not left', async () => {
    const of = (name: string, state: string) => ({ name, address: `10.0.0.${name}`, state });
    const nodes = [of('1', 'alive'), of('2', 'failed'), of('3', 'left')];
    const { port } = await start({ Nodes: async () => ({ nodes }) });
    expect(await membersOf([`127.0.0.1:${port}`], await operator('frank'), signal)).toEqual([
      { name: '1', address: '10.0.0.1', isAlive: true },
      { name: '2', address: '10.0.0.2', isAlive: false },
    ]);
  });

  const operator = (name: string) => certificates.of(name, 'operator');
});
