import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { z } from 'zod';
import {
  CLUSTER_SCHEMA_FILE,
  COMPOSE_SCHEMA_FILE,
  clusterJsonSchema,
  composeJsonSchema,
} from '../../../docs/generate/compose-schema.ts';
import { root } from '../../../docs/generate/root.ts';

const shipped = JSON.parse(readFileSync(`${root}${COMPOSE_SCHEMA_FILE}`, 'utf8'));

test('the JSON Schema of x-covey is up to date', () => {
  expect(shipped, `${COMPOSE_SCHEMA_FILE} is outdated: run \`npm run docs\``).toEqual(composeJsonSchema());
});

test('the npm package contains the JSON Schema', () => {
  expect(JSON.parse(readFileSync(`${root}package.json`, 'utf8')).files).toContain(COMPOSE_SCHEMA_FILE);
});

test.each([
  ['no x-covey', undefined, true],
  ['settings', { name: 'shop', domains: ['shop.example.com'], data: ['./data'], unpublish: [5432] }, true],
  ['automatic deploys', { follow: true }, true],
  ['a misspelled key', { domain: ['shop.example.com'] }, false],
  ['a string in place of a list', { domains: 'shop.example.com' }, false],
])('the JSON Schema validates a compose file with %s', (_, extension, isValid) => {
  const file = { services: { web: { image: 'nginx' } }, ...(extension && { 'x-covey': extension }) };
  expect(z.fromJSONSchema(shipped).safeParse(file).success).toBe(isValid);
});

test('the npm package contains the current JSON Schema of cluster files', () => {
  expect(JSON.parse(readFileSync(`${root}${CLUSTER_SCHEMA_FILE}`, 'utf8')), 'Run `npm run docs`').toEqual(
    clusterJsonSchema(),
  );
  expect(JSON.parse(readFileSync(`${root}package.json`, 'utf8')).files).toContain(CLUSTER_SCHEMA_FILE);
});
