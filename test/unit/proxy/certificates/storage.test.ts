import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { certificateDirectoryOf } from '../../../../src/proxy/certificates/names.ts';
import { type CaddyStorage, openCaddyStorage } from '../../../../src/proxy/certificates/storage.ts';
import { createSiteCa, DAY_MS, type SiteCa } from '../../../support/certificates.ts';

const HOST = 'a.example.com';
let ca: SiteCa;
let other: SiteCa;
let dataDirectory: string;
let storage: CaddyStorage;

beforeAll(async () => {
  ca = await createSiteCa();
  other = await createSiteCa();
});
beforeEach(async () => {
  dataDirectory = await mkdtemp(join(tmpdir(), 'covey-storage-'));
  storage = openCaddyStorage(dataDirectory);
});
afterEach(() => rm(dataDirectory, { recursive: true, force: true }));

const at = (...path: string[]) => join(dataDirectory, ...path);
const site = (issuer = 'local', host = HOST) => at('certificates', issuer, host);
const mode = async (path: string) => (await stat(path)).mode & 0o777;

describe("a site certificate in Caddy's storage", () => {
  it("is stored with Caddy's layout and permissions, and can be read back", async () => {
    const received = await ca.certificate(HOST);
    expect(await storage.store(received)).toBe('kept');
    expect(await storage.certificates([HOST, 'b.example.com'])).toEqual([received]);
    const files = ['crt', 'json', 'key'].map((end) => `${HOST}.${end}`);
    expect((await readdir(site())).sort()).toEqual(files);
    for (const file of files) expect(await mode(join(site(), file))).toBe(0o600);
    for (const each of [at('certificates'), at('certificates/local'), site()])
      expect(await mode(each)).toBe(0o700);
    expect(await readFile(join(site(), `${HOST}.key`), 'utf8')).toBe(received.key);
    // The staging directory is empty again.
    expect(await readdir(at('.covey'))).toEqual([]);
  });

  it('is found for every issuer, regardless of the case of the host', async () => {
    const directory = 'acme.example.com-directory';
    await storage.store(await ca.certificate(HOST));
    await storage.store(await ca.certificate(HOST, { issuer: directory }));
    const found = await storage.certificates(['A.EXAMPLE.com', HOST]);
    expect(found.map(({ issuer }) => issuer)).toEqual([directory, 'local']);
  });

  it.each([
    ['expires later', 0, 'kept'],
    ['expires at the same time', 10 * DAY_MS, 'is here'],
    ['expires earlier', 20 * DAY_MS, 'is here'],
    ['has expired', 3 * 365 * DAY_MS, 'is of no use'],
  ])('is replaced only by one that is valid longer: the new one %s', async (_, age, outcome) => {
    const present = await ca.certificate(HOST, { age: 10 * DAY_MS });
    await storage.store(present);
    const received = age === 10 * DAY_MS ? present : await ca.certificate(HOST, { age });
    expect(await storage.store(received)).toBe(outcome);
    expect(await storage.certificates([HOST])).toEqual([outcome === 'kept' ? received : present]);
  });

  it('is not stored if it is invalid or its key does not match', async () => {
    const { key } = await ca.certificate(HOST);
    expect(await storage.store({ ...(await ca.certificate(HOST)), key })).toBe('is of no use');
    expect(await storage.store({ ...(await ca.certificate(HOST)), certificate: 'x' })).toBe('is of no use');
    expect(await storage.certificates([HOST])).toEqual([]);
  });

  it('is not returned if it is incomplete, and can then be replaced', async () => {
    const received = await ca.certificate(HOST);
    await storage.store(received);
    await writeFile(join(site(), `${HOST}.crt`), 'half');
    expect(await storage.certificates([HOST])).toEqual([]);
    await rm(join(site(), `${HOST}.json`));
    expect(await storage.certificates([HOST])).toEqual([]);
    expect(await storage.store(received)).toBe('kept');
    expect(await storage.certificates([HOST])).toEqual([received]);
  });

  it('is read again if Caddy is replacing its files', async () => {
    const [before, after] = [await ca.certificate(HOST, { age: DAY_MS }), await ca.certificate(HOST)];
    await storage.store(before);
    await writeFile(join(site(), `${HOST}.key`), after.key);
    const reading = storage.certificates([HOST]);
    await writeFile(join(site(), `${HOST}.crt`), after.certificate);
    expect((await reading)[0]?.certificate).toBe(after.certificate);
  });

  it('is never read from outside the certificate directories', async () => {
    await storage.store(await ca.certificate(HOST));
    await writeFile(at('secret'), 'secret');
    expect(await storage.certificates(['..', '.', '', '../../secret', '/', 'local'])).toEqual([]);
  });
});

describe("the root CA in Caddy's storage", () => {
  const put = async (name: string, text: string) => {
    await mkdir(at('pki/authorities/local'), { recursive: true });
    await writeFile(at('pki/authorities/local', name), text);
  };

  it('is returned only if it is a CA certificate with a matching key', async () => {
    expect(await storage.root()).toBeUndefined();
    await put('root.crt', ca.root.certificate);
    expect(await storage.root()).toBeUndefined();
    await put('root.key', other.root.key);
    expect(await storage.root()).toBeUndefined();
    await put('root.key', ca.root.key);
    expect(await storage.root()).toEqual(ca.root);
    const { certificate, key } = await ca.certificate(HOST);
    await put('root.crt', certificate);
    await put('root.key', key);
    expect(await storage.root()).toBeUndefined();
  });

  it('is consistent only with its own intermediate, and installing a root removes the old intermediate', async () => {
    await put('root.crt', other.root.certificate);
    await put('root.key', other.root.key);
    expect(await storage.isConsistent()).toBe(true);
    await put('intermediate.crt', (await ca.certificate('x')).certificate);
    expect(await storage.isConsistent()).toBe(false);
    await put('intermediate.crt', 'no certificate');
    expect(await storage.isConsistent()).toBe(false);
    await put('intermediate.crt', (await other.certificate('x')).certificate);
    expect(await storage.isConsistent()).toBe(true);

    await storage.installRoot(ca.root);
    expect(await storage.root()).toEqual(ca.root);
    expect((await readdir(at('pki/authorities/local'))).sort()).toEqual(['root.crt', 'root.key']);
    expect(await mode(at('pki/authorities/local/root.key'))).toBe(0o600);
    expect(await mode(at('pki/authorities/local'))).toBe(0o700);
    expect(await storage.isConsistent()).toBe(true);
  });

  it('removes internal certificates from other roots unless their hosts are served', async () => {
    await storage.store(await ca.certificate('own.example.com'));
    await storage.store(await other.certificate('served.example.com'));
    await storage.store(await other.certificate('gone.example.com'));
    await storage.store({ ...(await other.certificate('x')), host: certificateDirectoryOf('[2001:db8::1]') });
    for (const host of ['wildcard_.served.example.com', 'wildcard_.gone.example.com'])
      await storage.store({ ...(await other.certificate('x')), host });
    await storage.store(await other.certificate('gone.example.com', { issuer: 'acme.example.com' }));
    await storage.removeFromOtherRoots(
      ca.root,
      '# app x\nhttps://Served.example.com, https://[2001:db8::1], https://*.served.example.com {\n}\n',
    );
    expect((await readdir(at('certificates/local'))).sort()).toEqual([
      '2001-db8--1',
      'own.example.com',
      'served.example.com',
      'wildcard_.served.example.com',
    ]);
    expect(await readdir(at('certificates/acme.example.com'))).toEqual(['gone.example.com']);
  });

  it('lists complete internal certificates from other roots with their names', async () => {
    const stray = await other.certificate('stray.example.com');
    await storage.store(stray);
    await storage.store(await ca.certificate('own.example.com'));
    await storage.store(await other.certificate('half.example.com'));
    await rm(join(site('local', 'half.example.com'), 'half.example.com.key'));
    await storage.store(await other.certificate('public.example.com', { issuer: 'acme.example.com' }));
    expect(await storage.listFromOtherRoots(ca.root)).toEqual([{ ...stray, name: 'stray.example.com' }]);
    await storage.remove(stray);
    expect(await storage.listFromOtherRoots(ca.root)).toEqual([]);
    expect(await readdir(at('certificates/acme.example.com'))).toEqual(['public.example.com']);
  });
});

describe("Caddy's storage directory", () => {
  it('is created if its parent exists', async () => {
    await mkdir(at('data'));
    const fresh = openCaddyStorage(at('data/caddy'));
    expect(await fresh.isAccessible()).toBe(true);
    expect(await fresh.store(await ca.certificate(HOST))).toBe('kept');
    expect(await mode(at('data/caddy'))).toBe(0o700);
  });

  it('is empty and not writable if its parent is missing', async () => {
    const none = openCaddyStorage(at('none/caddy'));
    expect(await storage.isAccessible()).toBe(true);
    expect(await none.isAccessible()).toBe(false);
    expect(await none.certificates([HOST])).toEqual([]);
    expect(await none.root()).toBeUndefined();
    await expect(none.store(await ca.certificate(HOST))).rejects.toMatchObject({
      code: 'failed',
      message: expect.stringMatching(
        /^Cannot write .*none\/caddy\/certificates\/local\/a\.example\.com: Error: ENOENT/,
      ),
    });
    await none.sweep();
  });

  it('loses the staging files of a killed peer on sweep', async () => {
    await mkdir(at('.covey/new-x'), { recursive: true });
    await storage.sweep();
    expect(await readdir(dataDirectory)).toEqual([]);
  });

  it('is named in the error if it cannot be read', async () => {
    await writeFile(at('certificates'), 'a file');
    const message = expect.stringMatching(/^Cannot read .*certificates: Error: ENOTDIR/);
    await expect(storage.certificates([HOST])).rejects.toMatchObject({ code: 'failed', message });
    await mkdir(at('pki/authorities/local/root.crt'), { recursive: true });
    await expect(storage.root()).rejects.toMatchObject({ code: 'failed' });
  });
});
