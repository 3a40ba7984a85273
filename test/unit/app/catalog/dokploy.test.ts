// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are references of compose
import { describe, expect, it } from 'vitest';
import { convertTemplate, dokployTemplate, readerTemplate } from '../../../support/templates.ts';

const convert = (toml: string, service = '') =>
  convertTemplate(dokployTemplate('app', { toml, compose: `services:\n  web: { image: web, ${service} }` }));
const environmentOf = (toml: string, service = 'env_file: .env') =>
  convert(toml, service).compose.services.web.environment;
const site = (host: string, more = '') =>
  `[[config.domains]]\nserviceName = "web"\nport = 80\nhost = "${host}"\n${more}\n`;

describe('a template with a database', () => {
  const { compose, generated, files, login, needsDomain, hostAccess } = convertTemplate(readerTemplate());

  it('generates each password once, and only refers to it in the files', () => {
    expect(generated).toEqual([
      { name: 'db_password', generator: 'lowercase', length: 24 },
      { name: 'admin_password', generator: 'lowercase', length: 16 },
    ]);
    expect(compose.services.db.environment.POSTGRES_PASSWORD).toBe('${POSTGRES_PASSWORD:-${db_password}}');
    expect(compose.services.web.environment.DATABASE_URL).toContain('reader:${db_password}@db');
    expect(convertTemplate(readerTemplate()).files).toEqual(files);
  });

  it("serves the app's domain, and has its data directory in the project", () => {
    expect([needsDomain, compose['x-covey']]).toEqual([true, { domains: ['${COVEY_DOMAIN}=web:8080'] }]);
    expect(compose.services.web.environment.BASE_URL).toBe('${BASE_URL:-https://${COVEY_DOMAIN}}');
    expect(compose.services.db).toMatchObject({
      volumes: ['./files/database:/var/lib/postgresql/data'],
    });
    expect(hostAccess).toEqual([]);
  });

  it('mounts a file with a password as a config', () => {
    expect(compose.configs).toEqual({ 'files-login.txt': { content: 'operator:${admin_password}' } });
    expect(compose.services.web.configs).toEqual([
      { source: 'files-login.txt', target: '/etc/login.txt', mode: 0o644 },
    ]);
    expect(files.map(({ path }) => path)).toEqual(['compose.yaml']);
  });

  it("finds the login, but not the database's password", () => {
    expect(login.map(({ service, name }) => `${service} ${name}`)).toEqual([
      'web ADMIN_USERNAME',
      'web ADMIN_PASSWORD',
    ]);
  });
});

it.each([
  ['base64:64', { generator: 'base64', length: 64 }],
  ['hash', { generator: 'hex', length: 8 }],
  ['jwt:16', { generator: 'hex', length: 32 }],
  ['uuid', { generator: 'uuid' }],
  ['username', { generator: 'lowercase', length: 10 }],
  ['randomPort', { generator: 'port' }],
  ['timestamps', { generator: 'seconds' }],
])('names the value of the helper %s after its variable', (helper, expected) => {
  expect(convert(`[config.env]\nKEY = "\${${helper}}"`, 'env_file: .env').generated).toEqual([
    { name: 'KEY', ...expected },
  ]);
});

it('generates the key of a token before the token', () => {
  const toml = `[variables]\ntoken = "\${jwt:key:claims}"\nkey = "\${password}"\nclaims = '{"exp": \${timestamps:2040-01-01T00:00:00Z}}'
[config.env]\nTOKEN = "\${token}"`;
  expect(convert(toml, 'env_file: .env').generated).toEqual([
    { name: 'key', generator: 'lowercase', length: 16 },
    { name: 'token', generator: 'jwt', key: '${key}', claims: '{"exp": 2208988800}' },
  ]);
});

it('keeps dollar signs, braces and quotes in values as text', () => {
  const toml = `[config]\nenv = ['A=pa$s', 'B={"a": 1}', 'C="quoted" ', '# comment', 'D=\${A}/x', 'E=\${E}', 'PATH=/bin']`;
  expect(environmentOf(toml)).toEqual({
    A: '${A:-pa$$s}',
    B: '{"a": 1}',
    C: '${C:-quoted}',
    D: '${D:-${A:-pa$$s}/x}',
    E: '${E:-}',
    PATH: '/bin',
  });
});

it('makes an undefined variable optional, unless the compose file requires it', () => {
  const { compose, inputs } = convert('', 'environment: ["A=$A", "B=${B:?Your API key}"]');
  expect(compose.services.web.environment).toEqual({ A: '${A:-}', B: '${B:?Your API key}' });
  expect(inputs).toEqual([{ name: 'B', description: 'Your API key' }]);
});

it("puts further sites below the app's domain, including those that name another host", () => {
  const toml = `[variables]\nmain = "\${domain}"\napi_domain = "\${domain}"\n${site('${main}', 'path = "/ui"')}${site('${api_domain}')}${site('bank.example.com')}`;
  expect(convert(toml).compose['x-covey'].domains).toEqual([
    '${COVEY_DOMAIN}=web:80',
    '${api_domain:-api.${COVEY_DOMAIN}}=web:80',
    '${SITE_3:-site-3.${COVEY_DOMAIN}}=web:80',
  ]);
});

it('writes a file without variables into the project, where it cannot replace a script of covey', () => {
  const toml = '[[config.mounts]]\nfilePath = "/update.sh"\ncontent = "#!/bin/sh\\necho ${HOME} $1"';
  const { files, hostAccess } = convert(toml, 'volumes: ["../files/update.sh:/run.sh"]');
  expect(files[1]).toEqual({
    path: 'files/update.sh',
    content: Buffer.from('#!/bin/sh\necho ${HOME} $1'),
    isExecutable: true,
  });
  expect(hostAccess).toEqual([]);
});

it('stores a writable host directory in a volume', () => {
  const { compose, hostAccess } = convert(
    '',
    'volumes: ["/opt/app:/data", "${MEDIA}:/media", "cache:/cache"]',
  );
  expect(compose).toMatchObject({ 'x-covey': { data: ['/opt/app'] }, volumes: { cache: {} } });
  expect([compose.services.web.volumes[1], hostAccess]).toEqual(['${MEDIA:-./files/media}:/media', []]);
});

const BOMB = Array.from({ length: 10 }, (_, at) => `v${at} = "${`\${v${at + 1}}`.repeat(20)}"`).join('\n');

it.each([
  ['[variables', '', /template\.toml is not valid TOML in line 1/],
  ['[config.env]\nA = "${bcrypt:12}"', '', /unknown generator "bcrypt:12"/],
  ['[config.env]\nA = "${rsa}"', '', /unknown generator "rsa"/],
  ['[config.env]\nA = "${password:99999999}"', '', /must be from 1 to 1024/],
  [
    '[[config.mounts]]\nfilePath = "../../etc/cron.d/x"\ncontent = "x"',
    '',
    /leaves the template's directory/,
  ],
  ['[[config.mounts]]\nfilePath = ".git/config"\ncontent = "x"', '', /not a path inside/],
  ['', 'volumes: ["../files/../../other:/x"]', /leaves the template's directory/],
  ['', 'volumes: ["../other:/x"]', /outside the template's directory/],
  ['', 'env_file: ../../other/.env', /outside the template's directory/],
  ['', 'volumes: [', /docker-compose\.yml is not valid YAML in line 2/],
  [`[variables]\n${BOMB}\nv10 = "x"\n[config.env]\nA = "\${v0}"`, '', /exceeds the limit/],
])('rejects malformed template %#', (toml, service, error) => {
  expect(() => convert(toml, service)).toThrow(error);
});
