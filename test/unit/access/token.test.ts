import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  caPinOf,
  hashTokenSecret,
  makeToken,
  matchesTokenHash,
  readToken,
} from '../../../src/access/token.ts';
import { initCa } from '../../../src/rpc/ca.ts';

let dir: string;
let path: string;
let pem: string;
beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), 'covey-token-'));
  path = (await initCa({ dir })).cert;
  pem = await readFile(path, 'utf8');
});
afterAll(() => rm(dir, { recursive: true }));

describe('a token', () => {
  it("is a single word that contains the ID, the secret and the cluster's pin", () => {
    const { id, text, hash } = makeToken(pem);
    const { secret, pin, id: read } = readToken(text);
    expect(text).toMatch(/^\w+$/);
    expect(read).toBe(id);
    expect(pin).toBe(caPinOf(pem));
    expect(matchesTokenHash(secret, hash)).toBe(true);
    expect(text).not.toContain(hash);
    expect(hash).not.toContain(secret);
  });

  it('has a new ID and secret each time', () => {
    const [one, two] = [makeToken(pem), makeToken(pem)];
    expect(one.id).not.toBe(two.id);
    expect(matchesTokenHash(readToken(one.text).secret, two.hash)).toBe(false);
  });

  it('is parsed despite surrounding whitespace', () => {
    const { id, text } = makeToken(pem);
    expect(readToken(` ${text}\n`).id).toBe(id);
  });

  it('is rejected if any character is missing or changed, and is not repeated in the error', () => {
    const { text } = makeToken(pem);
    const mangled = [...text].flatMap((letter, at) => {
      const [before, after] = [text.slice(0, at), text.slice(at + 1)];
      return [`${before}${after}`, `${before}${letter === '0' ? '1' : '0'}${after}`];
    });
    for (const each of ['', 'covey_', text.toUpperCase(), `${text} ${text}`, ...mangled]) {
      expect(() => readToken(each)).toThrow(/^The token is incomplete or is not a covey token\.$/);
    }
  });
});

it('does not match a secret against a truncated, empty or invalid hash', () => {
  const { secret } = readToken(makeToken(pem).text);
  for (const hash of ['', hashTokenSecret(secret).slice(1), 'ü'])
    expect(matchesTokenHash(secret, hash)).toBe(false);
});

it('computes the same CA pin as openssl', () => {
  const key = execFileSync('openssl', ['x509', '-in', path, '-pubkey', '-noout'], { encoding: 'utf8' });
  const der = execFileSync('openssl', ['pkey', '-pubin', '-outform', 'DER'], { input: key });
  expect(caPinOf(pem)).toBe(createHash('sha256').update(der).digest('hex'));
});

it('fails to create a token if the CA certificate is invalid', () => {
  expect(() => makeToken('nothing')).toThrow('Cannot read the CA certificate (ca.pem).');
});
