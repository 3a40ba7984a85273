import { X509Certificate } from 'node:crypto';
import { chmod, copyFile, mkdir, mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { execa } from 'execa';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { aptInstall } from '../../../lab/host/apt.ts';
import { clusterCaDir, createClusterCa, openClusterCa } from '../../../src/cli/cluster/cluster-ca.ts';
import { archiveNodeFiles } from '../../../src/cli/cluster/files.ts';
import { fetchClusterNodes, waitUntilNodeHealthy } from '../../../src/cli/cluster/join.ts';
import { createSshMachine, resolveSshHost } from '../../../src/cli/cluster/ssh.ts';
import { initCa } from '../../../src/rpc/ca.ts';
import { type Sshd, startSshd } from '../../support/sshd.ts';
import { certificates, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-cluster-'));
});
afterAll(() => rm(directory, { recursive: true }));
afterEach(() => vi.unstubAllEnvs());
const { signal } = new AbortController();

describe('commands over SSH', () => {
  let sshd: Sshd;
  beforeAll(async () => {
    await aptInstall(['openssh-server']);
    sshd = (await startSshd(directory)) as Sshd;
  }, 300_000);
  afterAll(() => sshd?.stop());

  /** Makes `ssh` use this configuration instead of the user's. */
  async function useSshConfig(text: string): Promise<void> {
    const programs = await mkdtemp(join(directory, 'programs-'));
    const config = join(programs, 'config');
    await writeFile(config, text);
    await writeFile(join(programs, 'ssh'), `#!/bin/sh\nexec /usr/bin/ssh -F ${config} "$@"\n`);
    await chmod(join(programs, 'ssh'), 0o755);
    vi.stubEnv('PATH', `${programs}:${process.env.PATH}`);
  }

  it('receive their arguments and input unchanged, and report their output and failure', async () => {
    await useSshConfig(await readFile(sshd.config, 'utf8'));
    expect(await resolveSshHost('root@bench', signal)).toEqual({ address: '127.0.0.1', isDirect: false });
    const machine = createSshMachine('root@bench');
    const argv = ['sh', '-c', 'printf "%s|" "$@"; cat', 'sh', "it's", '$HOME *', 'two\nlines'];
    expect(await machine.run(argv, { label: 'it', signal, input: 'the input' })).toBe(
      "it's|$HOME *|two\nlines|the input",
    );
    const lines: string[] = [];
    const onLine = (line: string) => lines.push(line);
    await machine.run(['printf', 'a\\nb\\n'], { label: 'it', signal, onLine });
    expect(lines).toEqual(['a', 'b']);
    const failing = machine.run(['sh', '-c', 'echo no room >&2; exit 3'], { label: 'The copy', signal });
    await expect(failing).rejects.toMatchObject({
      message: 'The copy failed on root@bench with exit status 3.\n    no room',
    });
  });

  it('fail with a hint if the client key is rejected or the host key is unknown', async () => {
    const settings = await readFile(sshd.config, 'utf8');
    const connect = () => createSshMachine('root@bench').run(['true'], { label: 'it', signal });
    await useSshConfig(settings.replace(/IdentityFile .*/, 'IdentityFile none\n  IdentitiesOnly yes'));
    await expect(connect()).rejects.toMatchObject({
      hint: expect.stringContaining('ssh-copy-id root@bench'),
    });
    await useSshConfig(settings.replace(/IdentityFile .*/, 'IdentityFile /dev/null\n  IdentitiesOnly yes'));
    await expect(connect()).rejects.toMatchObject({ hint: expect.stringContaining('chmod 600') });
    await useSshConfig(settings.replace('StrictHostKeyChecking no', 'StrictHostKeyChecking yes'));
    await expect(connect()).rejects.toMatchObject({
      hint: expect.stringContaining('compare the fingerprint'),
    });
  });

  it('fail with a hint to resume if the connection is lost', async () => {
    await useSshConfig(await readFile(sshd.config, 'utf8'));
    // Kill the sshd process that serves this connection.
    const interrupted = createSshMachine('root@bench').run(['sh', '-c', 'kill -9 $PPID; sleep 60'], {
      label: 'it',
      signal,
    });
    await expect(interrupted).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining('The SSH connection to root@bench'),
      hint: expect.stringContaining('run the command again to resume'),
    });
  });
});

describe('the cluster CA', () => {
  const nodeAt = (name: string, address: string) => ({ name, address, cliAddress: address });

  it('can be reopened after its creation, and issues join bundles with the same gossip key', async () => {
    vi.stubEnv('HOME', directory);
    const dir = clusterCaDir('office');
    expect(dir).toBe(join(directory, '.covey/authorities/office'));
    expect(await openClusterCa(dir)).toBeUndefined();
    const ca = await createClusterCa(dir, '10.0.0.1', 'internal');
    const { digest, firstNodeAddress } = (await openClusterCa(dir)) ?? {};
    expect({ digest, first: firstNodeAddress }).toEqual({ digest: ca.digest, first: '10.0.0.1' });

    const firstBundle = await ca.bundle(nodeAt('a', '10.0.0.1'), []);
    expect(firstBundle).toMatch(
      /^NAME=a\nADDRESS=10.0.0.1\nJOIN=\nEXPECT=2\nENCRYPT=.{44}\nCONSUL=closed\nCERTIFICATES=internal\nSUBNET=172.29.0.0\/16$/m,
    );
    const laterBundle = await ca.bundle(nodeAt('c', '10.0.0.3'), ['10.0.0.1', '10.0.0.2']);
    expect(laterBundle).toContain('\nADDRESS=10.0.0.3\nJOIN=10.0.0.1,10.0.0.2\n');
    const key = /^ENCRYPT=.*$/m;
    expect(key.exec(laterBundle)?.[0]).toBe(key.exec(firstBundle)?.[0]);
    // The operator certificate is reused while it is valid.
    expect((await ca.operator()).cert).toBe((await ca.operator()).cert);
  });

  it('does not overwrite an existing CA key', async () => {
    vi.stubEnv('HOME', directory);
    const dir = clusterCaDir('club');
    const { key } = await initCa({ dir });
    const before = await readFile(key, 'utf8');
    await createClusterCa(dir, '10.0.0.1', '');
    expect(await readFile(key, 'utf8')).toBe(before);
  });

  it('requires a valid cluster name and a home directory', () => {
    expect(() => clusterCaDir('../x')).toThrow('"../x" is not a valid cluster name.');
    vi.stubEnv('HOME', '');
    expect(() => clusterCaDir('office')).toThrow('Cannot locate the directory for saved clusters');
  });
});

it('the archive for a node contains the package, and its digest depends only on the files', async () => {
  const root = join(directory, 'package');
  await expect(archiveNodeFiles(root)).rejects.toThrow(`${root} contains no built package.`);
  const manifest = await readFile('package.json', 'utf8');
  const packageFiles: string[] = JSON.parse(manifest).files.map((each: string) => each.replaceAll('**', 'a'));
  const files = [
    ...packageFiles.filter((each) => /[.*]/.test(each)),
    'bin/covey',
    'node/inspect.sh',
    'dist/peer.js',
  ];
  const paths = [...files.map((each) => each.replace('*', 'sh')), 'Dockerfile', 'LICENSE'];
  for (const path of [...paths, 'src/cli/completion/complete.ts']) {
    await mkdir(dirname(join(root, path)), { recursive: true });
    await writeFile(join(root, path), path);
  }
  await writeFile(join(root, 'package.json'), manifest);
  const { archive, digest } = await archiveNodeFiles(root);
  const text = gunzipSync(archive).toString();
  // The manifest contains some of these paths too, but only a tar entry's name ends in a NUL.
  for (const path of paths) expect(text).toContain(`${path}\0`);
  expect(text).not.toContain('complete.ts');
  expect((await archiveNodeFiles(root)).digest).toBe(digest);
  await writeFile(join(root, 'dist/peer.js'), 'changed');
  expect((await archiveNodeFiles(root)).digest).not.toBe(digest);
});

describe('join.sh', () => {
  /** Runs join.sh with a fake install.sh that prints its arguments, and returns that output. */
  async function runJoinScript(args: string[], input: string): Promise<string> {
    const scriptDir = await mkdtemp(join(directory, 'join-'));
    await copyFile('node/join.sh', join(scriptDir, 'join.sh'));
    const fakeInstall = 'echo "install: $*"; [ "$1" != --bundle ] || cat "$2"; exit 3';
    await writeFile(join(scriptDir, 'install.sh'), fakeInstall);
    const script = 'mount -t tmpfs none /run; mount -t tmpfs none /var/log; exec sh "$@"';
    const argv = [
      '--mount',
      '--propagation',
      'private',
      'sh',
      '-euc',
      script,
      'sh',
      join(scriptDir, 'join.sh'),
    ];
    const { stdout, exitCode } = await execa('unshare', [...argv, ...args], { input, reject: false });
    expect(exitCode).toBe(3);
    return stdout;
  }

  it('passes the bundle to install.sh and deletes it, or passes none with --same', async () => {
    const output = await runJoinScript(['--start'], 'KEY');
    expect(output).toMatch(/^install: --bundle [/]\S+ --start\nKEY$/);
    await expect(stat(output.split(' ')[2] ?? '')).rejects.toThrow('ENOENT');
    expect(await runJoinScript(['--same', '--start'], '')).toBe('install: --start');
  });
});

describe('the connection to a node', () => {
  const node = { name: 'node1', address: '127.0.0.1' };
  const finding = { node: 'node1', check: 'consul', found: 'no leader', hint: 'wait' };

  it('waits until the doctor reports no errors', async () => {
    const states = ['error', 'error', 'warning'];
    const Doctor = async () => ({ findings: [{ ...finding, state: states.shift() ?? 'ok' }] });
    const { port } = await startFakePeer({ Doctor });
    const alice = await operator('dave');
    await waitUntilNodeHealthy(node, alice, signal, { port });
    expect(states).toEqual([]);
  });

  it('reports why a node stays unhealthy or unreachable', async () => {
    const served = await startFakePeer({
      Doctor: async () => ({ findings: [{ ...finding, state: 'error' }] }),
    });
    const alice = await operator('erin');
    const options = { port: served.port, timeoutMs: 1 };
    await expect(waitUntilNodeHealthy(node, alice, signal, options)).rejects.toMatchObject({
      message: 'node1 is running but unhealthy:\n  consul: no leader. Fix: wait',
    });
    await served.stop(0);
    await expect(waitUntilNodeHealthy(node, alice, signal, options)).rejects.toThrow(
      `Cannot reach node1 at 127.0.0.1:${served.port}: `,
    );
    await expect(fetchClusterNodes([`127.0.0.1:${served.port}`], alice, signal)).rejects.toThrow(
      'Cannot reach any node of the cluster',
    );
  });

  it('includes both addresses in the certificate if the CLI and the nodes use different ones', async () => {
    vi.stubEnv('HOME', directory);
    const ca = await createClusterCa(clusterCaDir('nat'), '10.0.0.1', '');
    const bundle = await ca.bundle({ name: 'a', address: '10.0.0.1', cliAddress: '203.0.113.1' }, []);
    const [, certificate = ''] = /^== node[.]pem\n(.+?\n-----END CERTIFICATE-----)/ms.exec(bundle) ?? [];
    const { subjectAltName } = new X509Certificate(certificate);
    expect(subjectAltName).toMatch(/IP Address:10[.]0[.]0[.]1, IP Address:203[.]0[.]113[.]1$/);
  });

  it('lists the nodes that have not left the cluster', async () => {
    const member = (name: string, state: string) => ({
      name,
      address: `10.0.0.${name}`,
      state,
      version: '0.5.0',
      voter: true,
    });
    const nodes = [member('1', 'alive'), member('2', 'failed'), member('3', 'left')];
    const { port } = await startFakePeer({ Nodes: async () => ({ nodes }) });
    expect(await fetchClusterNodes([`127.0.0.1:${port}`], await operator('frank'), signal)).toEqual([
      { name: '1', address: '10.0.0.1', version: '0.5.0', isAlive: true, isVoter: true, isWitness: false },
      { name: '2', address: '10.0.0.2', version: '0.5.0', isAlive: false, isVoter: true, isWitness: false },
    ]);
  });

  const operator = (name: string) => certificates.of(name, 'operator');
});
