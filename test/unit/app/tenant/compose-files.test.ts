import { expect, it } from 'vitest';
import { scanComposeFiles } from '../../../../src/app/tenant/compose-files.ts';
import { tenantComposeKeys } from '../../../../src/app/tenant/policy.ts';

const read = (text: string) =>
  scanComposeFiles(
    { read: async (path) => (path === 'compose.yaml' ? text : undefined), leaves: async () => false },
    { starts: ['compose.yaml'], known: tenantComposeKeys },
  );
const services = (count: number, value: string) =>
  `services:\n${Array.from({ length: count }, (_, index) => `  s${index}: ${value}`).join('\n')}\n`;

it.each([
  ['files', `x-all: &all [${'a,'.repeat(5_000)}]\n${services(5_000, '{env_file: *all}')}`, 1],
  ['forbidden files', `x-all: &all [${'/a,'.repeat(5_000)}]\n${services(5_000, '{env_file: *all}')}`, 102],
  [
    'unknown keys',
    `x-all: &all {${Array.from({ length: 5_000 }, (_, index) => `k${index}: 1`).join(', ')}}\n${services(5_000, '*all')}`,
    101,
  ],
])('stops early if aliases expand to a huge number of %s', async (_, text, count) => {
  const startedAt = performance.now();
  const { refusals } = await read(text);
  expect(performance.now() - startedAt).toBeLessThan(3_000);
  expect(refusals).toHaveLength(count);
});
