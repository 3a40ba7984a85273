import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readClusterFile } from '../../../../src/cli/cluster-file/read-file.ts';
import {
  formatEnvLine,
  loadReferenceValues,
  referenceNameOf,
} from '../../../../src/cli/cluster-file/references.ts';

async function read(text: string | Buffer, values: Record<string, Buffer> = {}) {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'covey-file-'));
  const [file, envFile] = [join(directory.path, 'cluster.yaml'), join(directory.path, 'env')];
  await writeFile(file, text);
  await writeFile(
    envFile,
    Object.entries(values)
      .map(([name, value]) => formatEnvLine(name, value))
      .join('\n'),
  );
  return await readClusterFile(file, await loadReferenceValues(envFile));
}

test.each([
  ['apps:\n  shop:\n    source: ./shop\n    domain: [a.example]', 4, 'domain'],
  ['apps:\n  shop:\n    domains:\n      - a.example\n      - "not a host"', 5, 'domains.1'],
  ['x-a: &a\n  failover: { after: soon }\napps:\n  shop: { <<: *a }', 2, 'failover.after'],
  ['users:\n  anna: { role: boss }', 2, 'role'],
  ['users: { a: { role: admin } }\ntenants:\n  a: {}', 3, 'also listed'],
  ['settings:\n  acme.email: a@example.com\n  acme.mail: b', 3, 'is not a cluster setting'],
  ['addresses:\n  office:\n    - 192.0.2.300', 3, 'office.0'],
  ['tenants:\n  agency:\n    memory: lots', 3, 'not a valid size'],
  ['apps:\n  shop: {}\n  shop: {}', 3, 'duplicated'],
  ['apps:\n  shop: [\n', 3, 'invalid YAML'],
  [`apps:\n  shop:\n    domains: ["\${UNSET_HOST_OF_TEST}"]`, 3, 'UNSET_HOST_OF_TEST is not set'],
  ['- apps', 1, 'must be a YAML mapping'],
  ['', 1, 'must be a YAML mapping'],
])('the error for %j names its line', async (text, line, reason) => {
  const error = await read(text).catch((thrown) => thrown);
  expect(error).toMatchObject({
    code: 'invalid',
    message: expect.stringContaining(`cluster.yaml:${line}: `),
  });
  expect(error.message).toContain(reason);
});

test.each([
  'plain',
  '',
  `it's "x" \`y\``,
  'a\nb\r\n',
  `$HOME \${X} # \\n`,
  ' padded ',
  Buffer.from([0, 255, 10]),
])('the secret %j passes through an env file unchanged', async (value) => {
  const file = await read(`apps: { shop: { secrets: { key: "\${KEY}" } } }`, { KEY: Buffer.from(value) });
  expect(file.secretsOf('shop')).toEqual({ key: Buffer.from(value) });
});

test('variables keep their spelling, also in a file with a byte order mark and CRLF', async () => {
  const { spec } = await read(
    `\ufeffapps:\r\n  shop:\r\n    variables: { A: 007, B: 1.10, C: True, D: "$\${HOME} $x" }\r\n`,
  );
  expect(spec.apps?.shop?.variables).toEqual({ A: '007', B: '1.10', C: 'True', D: `\${HOME} $x` });
});

test('a secret without a value is marked as the stored one', async () => {
  const file = await read(`apps: { shop: { variables: { A: "\${UNSET_OF_TEST}" } } }`);
  expect([file.spec.apps?.shop?.variables, file.unset[0]?.name]).toEqual([
    { A: '(secret)' },
    'UNSET_OF_TEST',
  ]);
});

test('refuses a file that aliases expand without limit', async () => {
  const levels = Array.from(
    { length: 9 },
    (_, at) => `x-${at + 1}: &a${at + 1} [${Array(9).fill(`*a${at}`)}]`,
  );
  await expect(read(['x-0: &a0 a', ...levels, 'apps: *a9'].join('\n'))).rejects.toThrow(
    'more than 200000 values',
  );
});

test('two secrets never share a reference', () => {
  const first = referenceNameOf(['apps', 'shop-db', 'variables', 'KEY'], new Map());
  expect([first, referenceNameOf(['apps', 'shop', 'variables', 'db:KEY'], new Map([[first, '']]))]).toEqual([
    'SHOP_DB_KEY',
    'SHOP_DB_KEY_2',
  ]);
});
