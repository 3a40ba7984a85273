import { load } from 'js-yaml';
import { expect, it } from 'vitest';
import { parseComposeDocument } from '../../../src/app/catalog/compose-document.ts';
import { parseYamlNodes } from '../../../src/app/tenant/yaml-nodes.ts';
import { withStrictIndentation } from '../../../src/lib/compose-yaml.ts';
import { prepareComposeUpload } from '../../../src/workflows/compose-source.ts';

const COMPOSE = `services:
  web:
    image: web
    command: [
    "serve", # a comment
      "two
    words"
    ]
    user: web
`;

it('reads brackets and quotes with any indentation, and keeps the line numbers', () => {
  const strict = withStrictIndentation(COMPOSE);
  expect(load(strict)).toEqual({
    services: { web: { image: 'web', command: ['serve', 'two words'], user: 'web' } },
  });
  expect(strict.split('\n').indexOf('    user: web')).toBe(8);
});

it('does not change a file whose bracket is not closed', () => {
  const text = COMPOSE.replace('    ]\n', '');
  expect(withStrictIndentation(text)).toBe(text);
});

it("accepts such a file as a template, in the web UI and in a tenant's app", () => {
  expect(parseComposeDocument('compose.yaml', COMPOSE).services.web?.user).toBe('web');
  expect(prepareComposeUpload('shop', { compose: COMPOSE }).commit).toMatch(/^[\da-f]{40}$/);
  expect(parseYamlNodes(COMPOSE)).toHaveLength(1);
});
