import { expect, it } from 'vitest';
import { parseYamlNodes, yamlContains, yamlPairsOf } from '../../../../src/app/tenant/yaml-nodes.ts';

it('records the line of each key and value, and resolves escapes and merges as compose does', () => {
  const [first, second, ...more] = parseYamlNodes(
    `# first\nx-all: &all\n  "env\\x5ffile": a\nservices:\n  web:\n    <<: *all\n    ports: [1, {a: b}]\n    text: |\n      one\n      two\n    none:\n---\n{a: b}\n`,
  );
  const [web] = yamlPairsOf(yamlPairsOf(first, 'services')[0]?.value, 'web');
  expect(web?.line).toBe(5);
  expect(yamlPairsOf(web?.value).map(({ key, line, value }) => [key, line, value.kind, value.line])).toEqual([
    ['ports', 7, 'list', 7],
    ['text', 8, 'text', 9],
    ['none', 11, 'text', 11],
    ['env_file', 3, 'text', 3],
  ]);
  expect(yamlPairsOf(second, 'a')).toMatchObject([{ line: 13, value: { text: 'b' } }]);
  expect(more).toEqual([]);
});

it.each([
  ['a: b\n c: d', /^\d: invalid YAML: /],
  ['a: 1\n%TAG ! tag:x,2000:\n---\nb: 1', /^\d: /],
  ['%TAG ! tag:x,2000:\n---\nb: 1', /^1: %TAG is not allowed for tenants$/],
  ['a: 1\nb: *all', /^2: the alias \*all has no preceding anchor$/],
  ['a: 1\nb: &x$HOME c', /^2: the anchor &x\$HOME contains "\$"$/],
  ['a: &all [*all]', /^1: the alias \*all has no preceding anchor$/],
  ['a: 1\n!!binary YQ==: 1', /^2: the tag !!binary is not allowed for tenants$/],
  ['a: 1 # \u0085b: 2', /^1: the line contains an unsupported line break or byte order mark$/],
  ['a: 1\n# \rb: 2', /^2: the line contains an unsupported line break/],
])('rejects %j', (source, message) => {
  expect(() => parseYamlNodes(source)).toThrow(
    expect.objectContaining({ code: 'invalid', message: expect.stringMatching(message) }),
  );
});

it('handles exponentially nested aliases quickly', () => {
  const lines = Array.from(
    { length: 60 },
    (_, index) => `a${index + 1}: &a${index + 1} {<<: [*a${index}, *a${index}]}`,
  );
  const [all] = parseYamlNodes(`a0: &a0 {key: text}\n${lines.join('\n')}\n`);
  const last = yamlPairsOf(all, 'a60')[0]?.value;
  expect(yamlPairsOf(last, 'key')).toHaveLength(1);
  expect(last && yamlContains(last, 'nothing')).toBe(false);
});
