import { type KeyObject, X509Certificate } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { initCa, issueCertificate, openCertificateRenewer } from '../../../src/rpc/ca.ts';
import { loadTls } from '../../../src/rpc/tls.ts';

const DAY = 24 * 3_600_000;
let dir: string;
const pathOf = (...parts: string[]) => join(dir, ...parts);
const read = (...parts: string[]) => readFile(pathOf(...parts), 'utf8');
const inDays = (days: number) => new Date(Date.now() + days * DAY);
const paths = () => ({
  ca: pathOf('n1/ca.pem'),
  cert: pathOf('n1/node.pem'),
  key: pathOf('n1/node.key'),
  renewed: pathOf('renewed.pem'),
});

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'covey-renew-'));
  await initCa({ dir: pathOf('ca') });
  await issueCertificate({
    name: 'node1',
    role: 'peer',
    dir: pathOf('ca'),
    out: pathOf('n1'),
    san: ['10.0.0.1'],
  });
});
afterEach(() => rm(dir, { recursive: true }));

test.each([700, 800])('after %i days, a certificate is renewed with the same key and names', async (days) => {
  const before = await read('n1/node.pem');
  const renewed = await (await openCertificateRenewer(pathOf('ca'), inDays(days))).renew('node1', before);
  await writeFile(pathOf('renewed.pem'), renewed ?? '');
  const loaded = await loadTls(paths(), { now: inDays(days + 729), expect: { role: 'peer', name: 'node1' } });
  const [old, next] = [new X509Certificate(before), new X509Certificate(loaded.cert)];
  expect(next).toMatchObject({ subjectAltName: old.subjectAltName, keyUsage: old.keyUsage, ca: false });
  expect(next.validToDate > old.validToDate).toBe(true);
  await expect(loadTls(paths(), { now: inDays(days + 731) })).rejects.toThrow(/renewed.pem expired on/);
});

test("renewal is denied for foreign, operator and invalid certificates, too early, and beyond the CA's expiry", async () => {
  await initCa({ dir: pathOf('other') });
  await issueCertificate({ name: 'node1', role: 'peer', dir: pathOf('other'), out: pathOf('stranger') });
  await issueCertificate({ name: 'alice', role: 'operator', dir: pathOf('ca'), out: pathOf('alice') });
  const own = await read('n1/node.pem');
  const renewer = await openCertificateRenewer(pathOf('ca'), inDays(700));
  expect(await renewer.renew('node1', await read('stranger/node.pem'))).toBeUndefined();
  expect(await renewer.renew('alice', await read('alice/operator.pem'))).toBeUndefined();
  expect(await renewer.renew('node2', own)).toBeUndefined();
  expect(await renewer.renew('node1', 'junk')).toBeUndefined();
  expect(await (await openCertificateRenewer(pathOf('ca'), inDays(600))).renew('node1', own)).toBeUndefined();
  const last = await (await openCertificateRenewer(pathOf('ca'), inDays(3_649))).renew('node1', own);
  expect(
    await (await openCertificateRenewer(pathOf('ca'), inDays(3_649))).renew('node1', last ?? ''),
  ).toBeUndefined();
});

test('only the verified certificate is renewed if the text has several PEM blocks', async () => {
  await initCa({ dir: pathOf('other') });
  await issueCertificate({
    name: 'mallory',
    role: 'operator',
    dir: pathOf('other'),
    out: pathOf('stranger'),
  });
  const own = await read('n1/node.pem');
  const other = (await read('stranger/operator.pem')).replaceAll('CERTIFICATE', 'NOTE');
  const renewed = await (await openCertificateRenewer(pathOf('ca'), inDays(700))).renew('node1', other + own);
  const [next, old] = [renewed ?? '', own].map((text) => new X509Certificate(text));
  expect(next?.subject).toBe(old?.subject);
  expect(next?.publicKey.equals(old?.publicKey as KeyObject)).toBe(true);
});

test('a renewal file with another key or invalid content is ignored', async () => {
  await issueCertificate({
    name: 'node1',
    role: 'peer',
    dir: pathOf('ca'),
    out: pathOf('n2'),
    san: ['10.0.0.1'],
    now: inDays(300),
  });
  await writeFile(pathOf('renewed.pem'), await read('n2/node.pem'));
  expect((await loadTls(paths())).cert).toBe(await read('n1/node.pem'));
  await writeFile(pathOf('renewed.pem'), 'junk');
  expect((await loadTls(paths())).cert).toBe(await read('n1/node.pem'));
});
