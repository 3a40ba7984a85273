import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, expect, test, vi } from 'vitest';
import { checkCommand } from '../../../src/cli/apps/check.ts';
import { type CheckOptions, checkAppDirectory } from '../../../src/cli/apps/check-directory.ts';
import { dockerTools } from '../../support/docker-tools.ts';

beforeAll(async () => {
  vi.stubEnv('DOCKER_CONFIG', (await dockerTools()).dockerConfig);
});

/** Runs `covey check` for an example, with the flags of the first `covey up` in its README. */
async function checkExample(name: string) {
  const dir = join(import.meta.dirname, '../../../examples', name);
  const [, flags = ''] = /^covey up (.+)$/m.exec(await readFile(join(dir, 'README.md'), 'utf8')) ?? [];
  const command = checkCommand();
  expect(command.parseOptions(flags.split(' '))).toEqual({ operands: [], unknown: [] });
  return await checkAppDirectory(dir, command.opts<CheckOptions>(), new AbortController().signal);
}

test.each([
  ['guestbook', ['https://guestbook.example.com web:8000']],
  ['wordpress', ['https://blog.example.com web:80']],
  ['mediawiki', ['https://wiki.example.com web:80']],
  ['nextcloud', ['https://cloud.example.com web:80']],
  ['moodle', ['https://moodle.example.com web:80']],
  ['odoo', ['https://erp.example.com web:8069', 'https://erp.example.com/websocket web:8072']],
  ['cloudflare-tunnel', []],
  ['gitlab', ['https://git.example.com web:80', 'https://registry.git.example.com web:80']],
])('the command in the README of %s serves its sites and protects its data', async (name, sites) => {
  const { problems, unprotected, summary } = await checkExample(name);
  expect({ problems, unprotected }).toEqual({ problems: [], unprotected: [] });
  expect(summary?.sites.map(({ url, service, port }) => `${url} ${service}:${port}`)).toEqual(sites);
});
