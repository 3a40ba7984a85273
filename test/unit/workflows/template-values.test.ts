// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are references of compose
import { createHmac } from 'node:crypto';
import { expect, it } from 'vitest';
import { generateTemplateValues } from '../../../src/workflows/template-values.ts';

const variable = (name: string, generator: string, more = {}) => ({
  name,
  generator,
  length: 12,
  key: '',
  claims: '',
  ...more,
});
const NOTHING_KNOWN = { given: new Map(), stored: [] };
const TOKEN = [
  variable('KEY', 'hex'),
  variable('TOKEN', 'jwt', { key: '${KEY}', claims: '{"role": "anon"}' }),
];

it.each([
  ['alphanumeric', /^[a-z][A-Z]\d[A-Za-z\d]{9}$/],
  ['symbols', /^[a-z][A-Z]\d[-_][\w-]{8}$/],
  ['lowercase', /^[a-z][a-z\d]{11}$/],
  ['hex', /^[\da-f]{12}$/],
  ['base64', /^[A-Za-z\d+/]{16}$/],
  ['uuid', /^[\da-f-]{36}$/],
])('generates a new %s value each time', (generator, pattern) => {
  const values = generateTemplateValues([variable('A', generator), variable('B', generator)], NOTHING_KNOWN);
  expect(values.get('A')).toMatch(pattern);
  expect(values.get('A')).not.toBe(values.get('B'));
});

it('generates nothing for a variable that the app has or the user sets', () => {
  const variables = ['OLD', 'GIVEN', 'NEW'].map((name) => variable(name, 'hex'));
  const values = generateTemplateValues(variables, { given: new Map([['GIVEN', 'x']]), stored: ['OLD'] });
  expect([...values.keys()]).toEqual(['NEW']);
});

it("signs a token with the key's value", () => {
  const token = generateTemplateValues(TOKEN, { given: new Map([['KEY', 'sesame']]), stored: [] }).get(
    'TOKEN',
  );
  const [header, payload, signature] = token.split('.');
  expect(signature).toBe(createHmac('sha256', 'sesame').update(`${header}.${payload}`).digest('base64url'));
  expect(JSON.parse(Buffer.from(payload, 'base64url').toString())).toMatchObject({ role: 'anon' });
});

it('refuses a token whose key only the cluster has', () => {
  expect(() => generateTemplateValues(TOKEN, { given: new Map(), stored: ['KEY'] })).toThrow(
    /needs the value of KEY/,
  );
});
