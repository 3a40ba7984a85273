import { expect, it } from 'vitest';
import { describeRelease } from '../../../../src/app/definition/describe.ts';
import { secretWarnings } from '../../../../src/handlers/secrets/secret-warnings.ts';
import type { StoredSecret } from '../../../../src/handlers/secrets/vault/stored-secret.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { aWarning } from '../../../support/warnings.ts';

const { signal } = new AbortController();
const holder = { app: 'shop', owner: undefined };
const vaultWith = (...names: string[]) => ({
  list: async () => new Map(names.map((name) => [name, {} as StoredSecret])),
});

// The values are those that compose has filled in from a default and from .env.
const environment = { EMPTY: '', DEFAULTED: 'admin', FROM_ENV: 'development', OPEN: null };
const release = describeRelease({
  config: {
    services: { web: { environment, secrets: [{ source: 'key' }] } },
    secrets: { key: { name: 'tls-key', external: true } },
  },
  project: 'shop',
  commit: 'c',
  driver: 'ours',
  hasUpdateScript: false,
});

it('names the stored secrets that no service receives, and the variables without a secret', async () => {
  const vault = vaultWith('FROM_ENV', 'EMPTY', 'DEFAULTED', 'tls-key');
  expect(await secretWarnings(vault, release, holder, signal)).toEqual([
    aWarning('secret-not-received', { subject: 'DEFAULTED, EMPTY, FROM_ENV' }),
    aWarning('secret-unset', { subject: 'OPEN' }),
  ]);
});

it('does not warn about received secrets, or the token that covey itself uses', async () => {
  const vault = vaultWith('OPEN', 'tls-key', 'git-server-token');
  expect(await secretWarnings(vault, release, holder, signal)).toEqual([]);
});

it('an unreadable secret is a warning, not a failed deploy', async () => {
  const vault = { list: () => Promise.reject(new CoveyError('invalid', 'a is damaged.')) };
  expect(await secretWarnings(vault, release, holder, signal)).toEqual([
    aWarning('secrets-unreadable', { message: expect.stringContaining('a is damaged.') }),
  ]);
});
