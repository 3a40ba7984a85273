import { expect, it } from 'vitest';
import {
  secretFilesOf,
  withoutSecretFiles,
  withSecretFiles,
} from '../../../../src/docker/compose/secret-files.ts';

const location = { directory: '/run/covey-secrets', project: 'shop' };
const path = (name: string, owner = '0-0-444') => `/run/covey-secrets/shop/${owner}/${name}`;
const external = { external: true };

const config = {
  name: 'shop',
  services: {
    web: {
      image: 'web',
      secrets: [
        { source: 'db', target: '/run/secrets/db' },
        { source: 'tls', target: 'key.pem', uid: '1000', gid: '7', mode: 288 },
        { source: 'own', target: '/run/secrets/own' },
      ],
    },
    db: {
      image: 'db',
      secrets: [{ source: 'db', uid: '999' }],
      volumes: [{ type: 'volume', source: 'data' }],
    },
    task: { image: 'web', profiles: ['tools'], secrets: [{ source: 'later', mode: '0400' }] },
    other: { image: 'other' },
  },
  secrets: {
    db: { name: 'db-password', ...external },
    tls: { name: 'tls', ...external },
    later: { name: 'later', ...external },
    own: { name: 'shop_own', file: '/deploy/shop/own' },
  },
};

it('mounts external secrets from memory, each with its owner and mode', () => {
  const model = withSecretFiles(config, location) as typeof config;
  const mount = (source: string, target: string) => ({
    type: 'bind',
    source,
    target,
    read_only: true,
    bind: { create_host_path: false },
  });
  expect(model.services).toEqual({
    web: {
      image: 'web',
      secrets: [{ source: 'own', target: '/run/secrets/own' }],
      volumes: [
        mount(path('db-password'), '/run/secrets/db'),
        mount(path('tls', '1000-7-440'), '/run/secrets/key.pem'),
      ],
    },
    db: {
      image: 'db',
      volumes: [
        { type: 'volume', source: 'data' },
        mount(path('db-password', '999-0-400'), '/run/secrets/db'),
      ],
    },
    task: {
      image: 'web',
      profiles: ['tools'],
      volumes: [mount(path('later', '0-0-400'), '/run/secrets/later')],
    },
    other: { image: 'other' },
  });
  expect(model.secrets).toEqual({ own: config.secrets.own });
  const defaults = { uid: 0, gid: 0, mode: 0o444, optional: false };
  expect(secretFilesOf(model)).toEqual([
    { ...defaults, path: path('db-password'), name: 'db-password' },
    { path: path('tls', '1000-7-440'), name: 'tls', uid: 1000, gid: 7, mode: 0o440, optional: false },
    { ...defaults, path: path('db-password', '999-0-400'), name: 'db-password', uid: 999, mode: 0o400 },
    { ...defaults, path: path('later', '0-0-400'), name: 'later', mode: 0o400, optional: true },
  ]);
});

it('restores the declared model, and leaves a model without external secrets unchanged', () => {
  expect(withoutSecretFiles(withSecretFiles(config, location))).toEqual(config);
  expect(withoutSecretFiles(config)).toBe(config);
  const plain = { services: { web: { secrets: [{ source: 'own' }] } }, secrets: { own: { file: '/x' } } };
  expect(withSecretFiles(plain, location)).toBe(plain);
  expect([secretFilesOf(plain), secretFilesOf(undefined)]).toEqual([[], []]);
});

it.each([
  [{ name: '../../etc/passwd' }, {}, '"../../etc/passwd" is not a valid secret name.'],
  [{}, { uid: 'root' }, 'The `uid` of secret db must be a number, not "root".'],
])('rejects the secret declared as %j and referenced with %j', (declared, reference, message) => {
  const invalid = {
    services: { web: { secrets: [{ source: 'db', ...reference }] } },
    secrets: { db: { ...external, ...declared } },
  };
  expect(() => withSecretFiles(invalid, location)).toThrow(message);
});
