import { X509Certificate } from 'node:crypto';
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { initCa, issueCertificate } from '../../../src/rpc/ca.ts';
import { loadTls } from '../../../src/rpc/tls.ts';

const year = 365 * 24 * 3600 * 1000;
let dir: string;
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'covey-ca-'));
});
afterEach(async () => {
  await rm(dir, { recursive: true });
});

const pathOf = (...parts: string[]) => join(dir, ...parts);
const read = async (...parts: string[]) => new X509Certificate(await readFile(pathOf(...parts)));
const files = (directory: string, base = 'node') => ({
  ca: pathOf(directory, 'ca.pem'),
  cert: pathOf(directory, `${base}.pem`),
  key: pathOf(directory, `${base}.key`),
});

async function cluster(now?: Date): Promise<void> {
  const clock = now === undefined ? {} : { now };
  await initCa({ dir: pathOf('ca'), ...clock });
  await issueCertificate({
    name: 'node1',
    role: 'peer',
    dir: pathOf('ca'),
    out: pathOf('n1'),
    san: ['10.0.0.1', 'n1.lan'],
    ...clock,
  });
}

describe('initCa', () => {
  test('creates a CA that is valid for ten years, with a key that only its owner can read', async () => {
    await initCa({ dir: pathOf('ca') });
    const ca = await read('ca', 'ca.pem');
    expect(ca.ca).toBe(true);
    expect(ca.verify(ca.publicKey)).toBe(true);
    const years = (ca.validToDate.getTime() - Date.now()) / (365 * 24 * 3600 * 1000);
    expect(years).toBeCloseTo(10, 2);
    expect((await stat(pathOf('ca', 'ca.key'))).mode & 0o777).toBe(0o600);
  });

  test('replaces an existing CA only with force', async () => {
    await initCa({ dir: pathOf('ca') });
    const before = await readFile(pathOf('ca', 'ca.key'), 'utf8');
    await expect(initCa({ dir: pathOf('ca') })).rejects.toMatchObject({ code: 'conflict' });
    expect(await readFile(pathOf('ca', 'ca.key'), 'utf8')).toBe(before);
    await initCa({ dir: pathOf('ca'), force: true });
    expect(await readFile(pathOf('ca', 'ca.key'), 'utf8')).not.toBe(before);
  });
});

describe('issueCertificate', () => {
  test("issues a node certificate for all of the node's names and addresses", async () => {
    await cluster();
    const cert = await read('n1', 'node.pem');
    expect(cert.subject).toBe('CN=node1\nOU=peer');
    for (const name of ['node1', 'localhost', 'n1.lan']) expect(cert.checkHost(name)).toBe(name);
    for (const ip of ['127.0.0.1', '10.0.0.1']) expect(cert.checkIP(ip)).toBe(ip);
    expect(cert.checkHost('node2')).toBeUndefined();
    expect((await stat(pathOf('n1', 'node.key'))).mode & 0o777).toBe(0o600);
    expect(cert.keyUsage).toEqual(['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2']);
  });

  test('issues a client-only operator certificate into a directory that has a node certificate', async () => {
    await cluster();
    await issueCertificate({ name: 'alice', role: 'operator', dir: pathOf('ca'), out: pathOf('n1') });
    const cert = await read('n1', 'operator.pem');
    expect(cert.subject).toBe('CN=alice\nOU=operator');
    expect(cert.checkHost('localhost')).toBeUndefined();
    expect(cert.keyUsage).toEqual(['1.3.6.1.5.5.7.3.2']);
    expect(await loadTls(files('n1', 'operator'))).toMatchObject({ name: 'alice', role: 'operator' });
  });

  test('replaces existing files only with force', async () => {
    await cluster();
    await initCa({ dir: pathOf('other') });
    const node1 = { name: 'node1', role: 'peer', out: pathOf('n1') } as const;
    await expect(issueCertificate({ ...node1, dir: pathOf('ca') })).rejects.toMatchObject({
      code: 'conflict',
    });
    const alice = { name: 'alice', role: 'operator', dir: pathOf('other'), out: pathOf('n1') } as const;
    await expect(issueCertificate(alice)).rejects.toMatchObject({
      code: 'conflict',
      message: expect.stringContaining('another'),
    });
    await issueCertificate({ ...node1, dir: pathOf('other'), force: true });
    expect(await loadTls(files('n1'))).toMatchObject({ name: 'node1' });
  });

  test.each(['', 'a b', '-a', '../x', 'x'.repeat(64), 'a,OU=peer'])('rejects the name "%s"', async (name) => {
    await initCa({ dir: pathOf('ca') });
    await expect(
      issueCertificate({ name, role: 'peer', dir: pathOf('ca'), out: pathOf('x') }),
    ).rejects.toMatchObject({
      code: 'invalid',
      message: `"${name}" is not a valid name for a certificate.`,
    });
  });

  test('reports a missing, mismatched, corrupt or expired CA', async () => {
    const request = { name: 'n', role: 'peer', dir: pathOf('ca'), out: pathOf('x') } as const;
    await expect(issueCertificate(request)).rejects.toMatchObject({
      code: 'not-found',
      hint: expect.stringContaining('ca init'),
    });
    await initCa({ dir: pathOf('ca') });
    await initCa({ dir: pathOf('other') });
    await writeFile(pathOf('ca', 'ca.key'), await readFile(pathOf('other', 'ca.key')));
    await expect(issueCertificate(request)).rejects.toMatchObject({
      code: 'invalid',
      message: expect.stringContaining('ca.key does not match ca.pem'),
    });
    await writeFile(pathOf('ca', 'ca.key'), 'nonsense');
    await expect(issueCertificate(request)).rejects.toMatchObject({ code: 'invalid' });
    await expect(
      issueCertificate({ ...request, dir: pathOf('other'), now: new Date(Date.now() + 11 * year) }),
    ).rejects.toMatchObject({
      code: 'invalid',
      message: expect.stringMatching(/The CA in .* expired on/),
    });
  });
});

describe('loadTls', () => {
  test('returns the name and role of the certificate', async () => {
    await cluster();
    const loaded = await loadTls(files('n1'), { expect: { role: 'peer', name: 'node1' } });
    expect(loaded).toMatchObject({ name: 'node1', role: 'peer' });
    expect(loaded.key).toContain('PRIVATE KEY');
  });

  test.each([
    ['another name', { expect: { name: 'node2' } }, 'node.pem is for the node "node1"'],
    ['another role', { expect: { role: 'operator' } }, 'node.pem is for the role "peer"'],
    ['an expired certificate', { now: new Date(Date.now() + 3 * year) }, 'node.pem expired on 20'],
    ['an expired CA', { now: new Date(Date.now() + 11 * year) }, 'ca.pem expired on'],
    ['a clock that is behind', { now: new Date(Date.now() - year) }, 'ca.pem is not valid before'],
  ] as const)('rejects %s', async (_, options, message) => {
    await cluster();
    await expect(loadTls(files('n1'), options)).rejects.toMatchObject({
      code: 'invalid',
      message: expect.stringContaining(message),
    });
  });

  test('rejects a certificate from another CA, a mismatched key, and invalid or missing files', async () => {
    await cluster();
    await initCa({ dir: pathOf('other') });
    await issueCertificate({ name: 'node1', role: 'peer', dir: pathOf('other'), out: pathOf('n2') });
    const mixed = (change: object) => loadTls({ ...files('n1'), ...change });
    await expect(mixed({ ca: pathOf('n2', 'ca.pem') })).rejects.toThrow(/not issued by the CA/);
    await expect(mixed({ key: pathOf('n2', 'node.key') })).rejects.toThrow(/does not match the certificate/);
    await expect(mixed({ ca: pathOf('n1', 'node.pem') })).rejects.toThrow(/is not a CA certificate/);
    await writeFile(pathOf('junk'), 'junk');
    await expect(mixed({ cert: pathOf('junk') })).rejects.toThrow(
      /junk does not contain a valid certificate in PEM/,
    );
    await expect(mixed({ key: pathOf('junk') })).rejects.toThrow(
      /junk does not contain a valid private key in PEM/,
    );
    await expect(mixed({ key: pathOf('none') })).rejects.toMatchObject({
      code: 'not-found',
      message: `${pathOf('none')} is missing.`,
    });
    await expect(mixed({ cert: pathOf('n1', 'ca.pem'), ca: pathOf('n1', 'ca.pem') })).rejects.toThrow(
      /must specify a name \(CN\) and a role|does not match the certificate/,
    );
  });
});
