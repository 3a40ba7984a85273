import { rootCertificates } from 'node:tls';
import { inspect } from 'node:util';
import { expect, test } from 'vitest';
import { parseSettingArguments } from '../../../../src/cli/config/values.ts';
import { parseSettingKey } from '../../../../src/config/cluster-keys.ts';
import { validateSetting } from '../../../../src/handlers/config/values/validate.ts';

const { signal } = new AbortController();
const [pem = ''] = rootCertificates;

test.each(
  Object.entries({
    'acme.email': ['', 'hunter2', '{$HOME}@example.com', 'a@example.com\nadmin off'],
    'acme.ca': ['ftp://a.test', 'https://a:hunter2@a.test/', 'https://a.test/{x}', 'https://a.test:99999'],
    'acme.caRoot': [
      '/etc/root.pem',
      `${pem}\n-----BEGIN PRIVATE KEY-----\nhunter2\n-----END PRIVATE KEY-----`,
    ],
    baseDomain: ['example.com/apps', 'example.com=web', 'apps', 'a b.example.com'],
    'edge.trusted': ['0.0.0.0/0', 'a.test'],
    'login.issuer': ['http://id.test'],
    'login.roles': ['{ a: tenant }', '{', '{ a: site-user }', '{ a: [] }', '{ a: ["*"] }'],
    'login.secret': ['hunter2\nx', 'hunter2'.repeat(5_000)],
    'login.sites': [','],
    'registry.r.test': ['hunter2', 'anna:'],
    'webhooks.a': [
      'hunter2',
      'secret: "hunter2',
      'smtp://a.test',
      ...['hunter2: 1', 'secretFile: /x', 'ca: /x', 'kinds: [x]'].map(
        (line) => `url: https://a.test/hunter2\n${line}`,
      ),
    ],
  }),
)('invalid values of %s are rejected without quoting a secret', async (key, values) => {
  for (const value of values) {
    const error = await validateSetting(key, value, signal).catch((thrown: unknown) => thrown);
    expect(error, value).toMatchObject({ code: 'invalid' });
    expect(inspect(error)).not.toContain('hunter2');
  }
});

test('a mail server with a private CA is accepted, and only its host is public', async () => {
  const fields = {
    url: 'smtps://mail.test',
    from: 'a@a.test',
    to: 'b@a.test',
    user: 'a',
    secret: 's',
    ca: pem,
  };
  expect((await validateSetting('webhooks.mail', JSON.stringify(fields), signal)).summary).toBe(
    'smtps://mail.test',
  );
});

test.each(['', '__proto__', 'webhooks', 'webhooks.A', 'registry.a/b', 'login.secretFile', 'edge.linger'])(
  'the key "%s" is rejected',
  (key) => {
    expect(() => parseSettingKey(key)).toThrow('is not a cluster setting');
  },
);

test.each([
  [['acme.email=a', 'acme.email=b'], {}, 'twice'],
  [['edge.trusted', '192.0.2.1', '192.0.2.2'], {}, 'KEY=VALUE'],
  [['acme.email', 'a'], { file: 'f' }, '--file'],
  [['git.key'], { user: 'anna' }, '--user'],
  [['webhooks.a=https://a.test'], {}, 'secret'],
])('the arguments %j with the options %j are rejected', (words, options, message) => {
  expect(() => parseSettingArguments(words, options)).toThrow(message);
});
