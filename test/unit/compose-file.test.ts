import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { load } from 'js-yaml';
import { expect, it } from 'vitest';
import { z } from 'zod';

const service = z.object({ image: z.string(), volumes: z.array(z.string()) });
const file = z.object({ services: z.record(z.string(), service) });
const compose = async () =>
  file.parse(load(await readFile(join(import.meta.dirname, '../../docker-compose.yml'), 'utf8')));

it.each(['consul', 'haproxy', 'caddy'])(
  'pins %s to an exact version, so that a pull cannot change it',
  async (name) => {
    expect((await compose()).services[name]?.image).toMatch(/:\d+\.\d+\.\d+$/);
  },
);

it('mounts only the Caddyfile and the ACME root directory from /etc into Caddy', async () => {
  const mounts = (await compose()).services.caddy?.volumes ?? [];
  expect(mounts.filter((mount) => mount.startsWith('/etc/'))).toEqual([
    '/etc/covey/Caddyfile:/etc/covey/Caddyfile:ro',
    '/etc/covey/acme:/etc/covey/acme:ro',
  ]);
});
