import { X509Certificate } from 'node:crypto';
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { writeJoinBundle } from '../../../../src/cli/certificates/bundle.ts';
import { initCa } from '../../../../src/rpc/ca.ts';

const KEY = Buffer.alloc(32, 7).toString('base64');
const ENV = `NAME=node1
ADDRESS=10.0.0.1
JOIN=10.0.0.2,10.0.0.4
EXPECT=3
ENCRYPT=${KEY}
CERTIFICATES=internal
INSECURE=
`;

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-bundle-test-'));
  await initCa({ dir: directory });
});
afterAll(() => rm(directory, { recursive: true }));

/** Writes a bundle for node4, using these settings of node1. */
async function writeBundle(env: string, options: { address?: string; out?: string; force?: boolean } = {}) {
  const like = join(directory, 'node1.env');
  await writeFile(like, env);
  const { address = '10.0.0.4', out = 'node4.join', force = true } = options;
  return writeJoinBundle({ name: 'node4', address, like, dir: directory, out: join(directory, out), force });
}

const settingsOf = (text: string) =>
  Object.fromEntries([...text.matchAll(/^([A-Z]+)=(.*)$/gm)].map(([, key, value]) => [key, value]));

it('a bundle contains the settings, certificates and key, and only its owner can read it', async () => {
  const file = await writeBundle(ENV);
  const text = await readFile(file, 'utf8');
  expect(settingsOf(text)).toEqual({
    NAME: 'node4',
    ADDRESS: '10.0.0.4',
    JOIN: '10.0.0.1,10.0.0.2',
    EXPECT: '3',
    ENCRYPT: KEY,
    CONSUL: 'open',
    CERTIFICATES: 'internal',
  });
  const [, ca = '', node = '', key = ''] = text.split(/^== .*\n/m);
  expect(text.match(/^== .*$/gm)).toEqual(['== ca.pem', '== node.pem', '== node.key']);
  const certificate = new X509Certificate(node);
  expect(certificate.checkIssued(new X509Certificate(ca))).toBe(true);
  expect(certificate.subject).toContain('CN=node4');
  expect(certificate.subjectAltName).toContain('10.0.0.4');
  expect(key).toMatch(/^-----BEGIN PRIVATE KEY-----/);
  expect((await stat(file)).mode & 0o777).toBe(0o600);
});

it('a bundle for a one-node cluster makes the new node join instead of electing itself', async () => {
  const text = await readFile(
    await writeBundle('NAME=node1\nADDRESS=10.0.0.1\nJOIN=\nEXPECT=\nENCRYPT=\n'),
    'utf8',
  );
  expect(settingsOf(text)).toMatchObject({ JOIN: '10.0.0.1', EXPECT: '2', ENCRYPT: '', CERTIFICATES: '' });
});

it('an existing bundle is not overwritten without force', async () => {
  await writeBundle(ENV, { out: 'once' });
  await expect(writeBundle(ENV, { out: 'once', force: false })).rejects.toMatchObject({ code: 'conflict' });
});

it('invalid settings or addresses are rejected, and the error does not contain the gossip key', async () => {
  await expect(writeBundle('hello')).rejects.toMatchObject({
    code: 'invalid',
    message: expect.stringMatching(/node1.env is not a valid node.env file: ADDRESS: /),
  });
  const secret = 'no base64!';
  const error: unknown = await writeBundle(ENV.replace(KEY, secret)).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ code: 'invalid', message: expect.stringContaining('ENCRYPT: ') });
  expect(String(error)).not.toContain(secret);
  await expect(writeBundle(ENV, { address: 'node4' })).rejects.toMatchObject({
    code: 'invalid',
    message: '"node4" is not a valid IPv4 address.',
  });
  const options = {
    name: 'node4',
    address: '10.0.0.4',
    dir: directory,
    out: join(directory, 'x'),
    force: false,
  };
  await expect(writeJoinBundle({ ...options, like: join(directory, 'none') })).rejects.toMatchObject({
    code: 'not-found',
    message: `The file ${join(directory, 'none')} does not exist.`,
  });
});
