import { expect, test } from 'vitest';
import { mountsOfComposeModel } from '../../../../src/handlers/files/copy/mounts.ts';
import { findContainerPath } from '../../../../src/handlers/files/files.ts';

const data = { type: 'volume', source: 'data' };
const services = mountsOfComposeModel({
  services: {
    reader: { volumes: [{ ...data, target: '/read', read_only: true }] },
    mailer: { volumes: [{ ...data, target: '/mail', volume: { subpath: 'spool' } }] },
    web: { volumes: [{ ...data, target: '/srv' }], tmpfs: '/srv/cache' },
  },
  volumes: { data: { name: 'shop_data' } },
});

test.each([
  ['', 'web', '/srv'],
  ['menus/été', 'web', '/srv/menus/été'],
  ['spool/new', 'mailer', '/mail/new'],
  ['../etc', 'web', '/srv/etc'],
])('the volume path "%s" is writable in %s at %s', (inVolume, service, path) => {
  expect(findContainerPath(services, 'shop_data', inVolume)).toEqual({ service, path });
});

test('rejects a directory that is read-only or hidden by another mount in every service', () => {
  expect(() => findContainerPath(services, 'shop_data', 'cache')).toThrow('No service can write');
});
