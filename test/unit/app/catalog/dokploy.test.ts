// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are references of compose
import { describe, expect, it } from 'vitest';
import { interpolateText } from '../../../../src/app/definition/interpolation.ts';
import { mapModelStrings } from '../../../../src/app/definition/model-text.ts';
import { traefikRoutes } from '../../../../src/app/settings/routes/labels/traefik.ts';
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
    expect([needsDomain, compose['x-covey'].domains]).toEqual([true, ['${COVEY_DOMAIN}=web:8080']]);
    expect(compose.services.web.environment.BASE_URL).toBe('${BASE_URL:-https://${COVEY_DOMAIN}}');
    expect(compose.services.db).toMatchObject({
      volumes: ['./files/database:/var/lib/postgresql/data'],
    });
    expect(hostAccess).toEqual([]);
  });

  it('mounts a file with a password as a config', () => {
    expect(compose.configs['files-login.txt']).toEqual({ content: 'operator:${admin_password}' });
    expect(compose['x-covey'].data).toEqual(['configs.files-a.ini', 'configs.files-b.ini']);
    expect(compose.services.web.configs.slice(0, 1)).toEqual([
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
  [site('${domain}').repeat(101), '', /more than 100 sites/],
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

describe("a URL of the template's own site", () => {
  const sites = `[variables]\nmain = "\${domain}"\nfiles = "\${domain}"\n${site('${main}')}${site('${files}').replace('80', '9000')}`;
  const env = '[config.env]\nHOST = "${main}"\nFILES = "${files}"\nSCHEME = "http"\n';
  const urlFor = (url: string) => {
    const { URL } = environmentOf(
      sites + env,
      `ports: ["8080:80", "2222:22"], environment: { URL: "${url}" }`,
    );
    return interpolateText(URL, new Map([['COVEY_DOMAIN', 'app.lab']])).text;
  };

  it.each([
    ['http://${HOST}/login', 'https://app.lab/login'],
    ['http://$HOST,ws://${FILES}', 'https://app.lab,wss://files.app.lab'],
    ['${OTHER:-http://${HOST}:80}', 'https://app.lab'],
    ['${SCHEME}://${HOST}:${PORT:-8080}/a', 'https://app.lab/a'],
    ['http${SECURE:+s}://${HOST}', 'https://app.lab'],
    ['https://${FILES}:9000', 'https://files.app.lab'],
    ['http://${HOST}:9000/bucket', 'https://files.app.lab/bucket'],
    ['http://${HOST}:2222', 'http://app.lab:2222'],
    ['ssh://${HOST}', 'ssh://app.lab'],
    ['http://web:80 http://${HOST}.other.lab', 'http://web:80 http://app.lab.other.lab'],
    ['http://${HOST} { respond }', 'http://app.lab { respond }'],
  ])('%s becomes %s', (written, served) => {
    expect(urlFor(written)).toBe(served);
  });

  it('uses HTTPS in variables, commands and files, but not in a health check', () => {
    const toml = `${sites}${env}URL = "http://\${main}"\n[[config.mounts]]\nfilePath = "a.ini"\ncontent = "url=http://\${main}"`;
    const { compose } = convert(
      toml,
      'env_file: .env, command: "--url=$URL", healthcheck: { test: "curl $URL" }, volumes: ["../files/a.ini:/a.ini"]',
    );
    expect(compose.services.web).toMatchObject({
      environment: { URL: '${URL:-https://${COVEY_DOMAIN}}' },
      command: '--url=${URL:-https://${COVEY_DOMAIN}}',
      healthcheck: { test: 'curl ${URL:-http://${COVEY_DOMAIN}}' },
    });
    expect(compose.configs['files-a.ini'].content).toBe('url=https://${COVEY_DOMAIN}');
  });

  it("stays below the app's domain if the template puts a prefix before that domain", () => {
    const toml = `[variables]\nmain = "\${domain}"\n${site('${main}')}${site('api-${main}')}[config.env]\nA = "http://api-\${main}"\nB = "db-\${main}"`;
    const { compose, hostAccess } = convert(toml, 'env_file: .env');
    expect([compose['x-covey'].domains[1], hostAccess]).toEqual(['api.${COVEY_DOMAIN}=web:80', []]);
    expect(compose.services.web.environment).toEqual({
      A: '${A:-https://api.${COVEY_DOMAIN}}',
      B: '${B:-db-${COVEY_DOMAIN}}',
    });
  });
});

const serviceOf = (service: string, toml = '') =>
  convertTemplate(dokployTemplate('app', { toml, compose: `services:\n  web: { ${service} }` })).compose
    .services.web;

it('turns on HTTPS in an image that has a setting for it', () => {
  expect(
    serviceOf('image: "shlinkio/shlink:4", environment: [IS_HTTPS_ENABLED=false]', site('${domain}'))
      .environment,
  ).toEqual({
    IS_HTTPS_ENABLED: '${IS_HTTPS_ENABLED:-true}',
  });
});

it.each([
  ['image: "docker.io/library/postgres:18-alpine@sha256:0"', '/var/lib/postgresql'],
  ['image: "pgvector/pgvector:0.8.1-pg18"', '/var/lib/postgresql'],
  ['image: "postgres:17"', '/var/lib/postgresql/data'],
  ['image: "postgres:9.6"', '/var/lib/postgresql/data'],
  ['image: "pgvector/pgvector:0.8.1-pg17"', '/var/lib/postgresql/data'],
  ['image: other/postgres', '/var/lib/postgresql/data'],
  ['image: "postgres:18", environment: [PGDATA=/var/lib/postgresql/data]', '/var/lib/postgresql/data'],
])('mounts the database of `%s` at %s', (service, target) => {
  expect(serviceOf(`${service}, volumes: ["db:/var/lib/postgresql/data:rw"]`).volumes).toEqual([
    `db:${target}:rw`,
  ]);
});

it.each(['postgres', 'postgres:latest', 'postgres:alpine', 'postgis/postgis'])(
  'keeps the mount of %s, which may be any version, and sets PGDATA to it',
  (image) => {
    const volumes = ['db:/var/lib/postgresql/data'];
    expect(serviceOf(`image: "${image}", environment: [TZ=UTC], volumes: ["${volumes}"]`)).toMatchObject({
      volumes,
      environment: { TZ: 'UTC', PGDATA: '/var/lib/postgresql/data' },
    });
  },
);

it.each([
  ['volumes: ["db:/var/lib/postgresql"]', undefined],
  ['volumes: ["db:/var/lib/postgresql/data", "home:/var/lib/postgresql"]', undefined],
  [
    'volumes: ["db:/var/lib/postgresql/data"], environment: [PGDATA=/var/lib/postgresql/data/a]',
    '/var/lib/postgresql/data/a',
  ],
])('does not change PGDATA of postgres:latest with `%s`', (service, directory) => {
  expect(serviceOf(`image: postgres, ${service}`).environment?.PGDATA).toBe(directory);
});

it("accepts the TOML that only Dokploy's parser reads", () => {
  const toml =
    '[config]\nmounts = []\n[[config.mounts]]\nfilePath = "a.sh"\ncontent = """\necho \\$1 \\{\\t\\\\\nmounts = []"""';
  expect(convert(toml).files[1]?.content.toString()).toBe('echo \\$1 \\{\t\\\nmounts = []');
});

it('prefers a helper to a constant of its name, and knows APP_NAME', () => {
  const { generated, compose } = convert(
    '[variables]\npassword = "weak"\n[config.env]\nKEY = "${password}"\nID = "${APP_NAME}"',
    'env_file: .env, hostname: $APP_NAME',
  );
  expect(generated.map(({ name }) => name)).toEqual(['KEY']);
  expect(compose.services.web).toMatchObject({
    environment: { ID: '${ID:-${COMPOSE_PROJECT_NAME}}' },
    hostname: '${APP_NAME:-${COMPOSE_PROJECT_NAME}}',
  });
});

it('removes the path of a site with `stripPath` from its requests', () => {
  const toml = `[variables]\nmain = "\${domain}"\n${site('${main}')}${site('${main}', 'path = "/api"\nstripPath = true')}`;
  const labels = mapModelStrings(convert(toml).compose.services.web.labels, (text) =>
    text.replace('${COVEY_DOMAIN}', 'app.lab'),
  );
  expect(traefikRoutes(new Map([['web', Object(labels)]]), '')).toMatchObject([
    { host: 'app.lab', path: '/api', port: 80, rules: [{ effect: { kind: 'strip', prefix: '/api' } }] },
  ]);
});

it('resolves a reference of the compose file to `[variables]`, unless it has a default', () => {
  const toml = '[variables]\nkey = "${password}"\nmode = "fast"';
  expect(environmentOf(toml, 'environment: ["A=${key}", "B=${mode}", "C=${mode:-slow}"]')).toEqual({
    A: '${key}',
    B: '${mode:-fast}',
    C: '${mode:-slow}',
  });
});
