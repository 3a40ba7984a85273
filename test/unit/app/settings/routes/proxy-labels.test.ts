import { describe, expect, it } from 'vitest';
import { recordSchema } from '../../../../../src/app/record.ts';
import { changeSettings } from '../../../../../src/app/settings/change.ts';
import {
  exposedSitesProblem,
  siteLabelsOfRelease,
} from '../../../../../src/app/settings/routes/labels/exposed.ts';
import { appSettingsSchema, releaseSettingsOf } from '../../../../../src/app/settings/settings.ts';
import { SUMMARY_KEY } from '../../../../../src/app/settings/summary.ts';
import { publish, type RoutedAppOptions, routeApp } from '../../../../support/routed-app.ts';

type Labels = Record<string, string>;
type Services = Record<string, object>;

const host = 'shop.example.com';
const HOST = `Host(\`${host}\`)`;
const HASH = `$$2y$$05$$${'a'.repeat(53)}`;
const ROUTER = 'traefik.http.routers.web';
const USERS = 'traefik.http.middlewares.auth.basicauth.users';
const RANGE = 'traefik.http.middlewares.office.ipallowlist.sourcerange';
const PORT = 'traefik.http.services.web.loadbalancer.server.port';

const traefik = (labels: Labels) => ({ labels: { [`${ROUTER}.rule`]: HOST, [PORT]: '81', ...labels } });
const traefik1 = (labels: Labels) => ({
  labels: { 'traefik.frontend.rule': `Host:${host}`, 'traefik.port': '81', ...labels },
});
const caddy = (labels: Labels) => ({
  labels: { caddy: host, 'caddy.reverse_proxy': '{{upstreams 81}}', ...labels },
});
const nginx = (variables: Labels) => ({
  environment: { VIRTUAL_HOST: host, VIRTUAL_PORT: '81', ...variables },
});
const using = (middlewares: string, labels: Labels = {}) =>
  traefik({ [`${ROUTER}.middlewares`]: middlewares, ...labels });
const withMd5Password = using('auth', { [USERS]: 'bob:$$apr1$$salt$$secret' });
const withAdminRouter = (users: string) =>
  traefik({
    'traefik.http.routers.admin.rule': `${HOST} && PathPrefix(\`/admin\`)`,
    'traefik.http.routers.admin.middlewares': 'auth',
    [USERS]: users,
  });

const defaultDomain: RoutedAppOptions = {
  settings: { domains: [{ host: 'shop.base.example', path: '', optional: true }] },
  context: { isDefaultDomainNew: true },
};

/** Returns the values of a flag in the commands of a text. */
const valuesOf = (flag: string, text = '') =>
  [...text.matchAll(new RegExp(`${flag} '?([^ \`']+)`, 'g'))].map(([, value = '']) => value);

describe('a label that covey cannot apply', () => {
  const withRule = (rule: string) => traefik({ [`${ROUTER}.rule`]: rule });
  const cases: [name: string, label: string, web: object, others?: Services][] = [
    ['an MD5 password', USERS, withMd5Password],
    ['one bad hash of two', USERS, using('auth', { [USERS]: `a:${HASH},b:{SHA}secret` })],
    ['a middleware of a file', `${ROUTER}.middlewares=sso@file`, using('sso@file')],
    ['a middleware of another project', `${ROUTER}.middlewares=sso@docker`, using('sso@docker')],
    ["another service's middleware", USERS, using('auth@docker'), { b: { labels: { [USERS]: 'a:secret' } } }],
    [
      'a middleware with two definitions',
      `${ROUTER}.middlewares=office`,
      using('office', { [RANGE]: '10.0.0.0/8' }),
      { b: { labels: { [RANGE]: '0.0.0.0/0' } } },
    ],
    [
      'a chain',
      'traefik.http.middlewares.all.chain.middlewares=sso@file',
      using('all', { 'traefik.http.middlewares.all.chain.middlewares': 'sso@file' }),
    ],
    [
      'a chain that contains itself',
      'traefik.http.middlewares.all.chain.middlewares=all',
      using('all', { 'traefik.http.middlewares.all.chain.middlewares': 'all' }),
    ],
    [
      'a label in mixed case',
      'Traefik.HTTP.Middlewares.Sso.forwardAuth.address',
      using('Sso', { 'Traefik.HTTP.Middlewares.Sso.forwardAuth.address': 'http://sso' }),
    ],
    [
      'a header',
      'traefik.http.middlewares.h.headers.framedeny',
      using('h', { 'traefik.http.middlewares.h.headers.framedeny': 'true' }),
    ],
    ['Caddyfile syntax in an address list', RANGE, using('office', { [RANGE]: '10.0.0.1 }\nrespond 200' })],
    ['a private entry point', `${ROUTER}.entrypoints=vpn`, traefik({ [`${ROUTER}.entrypoints`]: 'vpn' })],
    ['TLS options', `${ROUTER}.tls.options`, traefik({ [`${ROUTER}.tls.options`]: 'mtls@file' })],
    ['a service of a file', `${ROUTER}.service`, traefik({ [`${ROUTER}.service`]: 'other@file' })],
    ['an unknown label', 'traefik.tags', traefik({ 'traefik.tags': 'internal' })],
    ['ClientIP', `${ROUTER}.rule`, withRule(`${HOST} && ClientIP(\`10.0.0.0/8\`)`)],
    ['Header', `${ROUTER}.rule`, withRule(`${HOST} && Header(\`X-Key\`, \`secret)\`)`)],
    ['Method', `${ROUTER}.rule`, withRule(`(${HOST}) && (Method(\`GET\`) || Method(\`HEAD\`))`)],
    ['PathRegexp', `${ROUTER}.rule`, withRule(`${HOST} && PathRegexp(\`^/(a|b)\`)`)],
    ['a negation', `${ROUTER}.rule`, withRule(`${HOST} && !PathPrefix(\`/admin\`)`)],
    ['an unbalanced rule', `${ROUTER}.rule`, withRule(`(${HOST}`)],
    ['a second router for /admin', USERS, withAdminRouter('bob:secret')],
    [
      'a second router without a host',
      USERS,
      {
        labels: {
          ...withAdminRouter('a:secret').labels,
          'traefik.http.routers.admin.rule': 'PathPrefix(`/a`)',
        },
      },
    ],
    [
      'a router on another service',
      'traefik.http.routers.b.middlewares=sso@file',
      traefik({}),
      {
        b: {
          labels: {
            'traefik.http.routers.b.rule': `${HOST} && PathPrefix(\`/admin\`)`,
            'traefik.http.routers.b.service': 'web',
            'traefik.http.routers.b.middlewares': 'sso@file',
          },
        },
      },
    ],
    ['a label for a swarm', USERS, { deploy: withMd5Password, expose: ['81'] }],
    ['Traefik 1', 'traefik.frontend.auth.basic', traefik1({ 'traefik.frontend.auth.basic': 'a:secret' })],
    [
      'a matcher of Traefik 1',
      'traefik.frontend.rule',
      traefik1({ 'traefik.frontend.rule': `Host:${host};Method:GET` }),
    ],
    [
      'a segment of Traefik 1',
      'traefik.admin.frontend.auth.forward.address',
      traefik1({
        'traefik.admin.frontend.rule': `Host:${host};PathPrefix:/admin`,
        'traefik.admin.frontend.auth.forward.address': 'http://sso',
      }),
    ],
    ['a password that is not bcrypt', 'caddy.basic_auth', caddy({ 'caddy.basic_auth.bob': 'secret' })],
    [
      'a password for a path',
      'caddy.basicauth',
      caddy({ 'caddy.basicauth': '/admin/*', 'caddy.basicauth.bob': HASH }),
    ],
    [
      'a snippet',
      'caddy.1_import',
      caddy({ 'caddy.1_import': 'sso', caddy_1: '(sso)', 'caddy_1.abort': '' }),
    ],
    ['a numbered prefix', 'caddy_2.forward_auth', caddy({ caddy_2: host, 'caddy_2.forward_auth': 'sso:80' })],
    [
      "another service's part of the site",
      'caddy.respond',
      caddy({}),
      { b: { labels: { caddy: `https://${host}`, 'caddy.respond': '/admin* 403' } } },
    ],
    ['a named matcher', 'caddy.reverse_proxy', caddy({ 'caddy.reverse_proxy': '@lan {{upstreams 81}}' })],
    ['a private port', 'caddy', caddy({ caddy: `${host}:8443` })],
    ['an internal network', 'NETWORK_ACCESS', nginx({ NETWORK_ACCESS: 'internal' })],
    ['a rewritten path', 'VIRTUAL_DEST', nginx({ VIRTUAL_DEST: '/app/' })],
    ['FastCGI', 'VIRTUAL_PROTO', nginx({ VIRTUAL_PROTO: 'fastcgi' })],
    ['a path pattern', 'VIRTUAL_PATH', nginx({ VIRTUAL_PATH: '~^/(a|b)/' })],
    [
      'a password file',
      '/etc/nginx/htpasswd',
      nginx({}),
      { b: { volumes: [{ type: 'tmpfs', target: '/etc/nginx/htpasswd' }] } },
    ],
  ];

  describe.each(cases)('as with %s', (_, label, web, others = {}) => {
    const services = { web, ...others };

    it('keeps the host from being suggested, with a warning that names it', () => {
      const { summary } = routeApp(services);
      expect(summary.suggestedDomains).toEqual([]);
      const warning = summary.warnings?.find(({ reason }) => reason === 'label-not-applied');
      expect(warning?.message).toContain(label);
      expect(JSON.stringify(summary)).not.toContain('secret');
    });

    it.each([host, 'staging.example.com'])('is a problem for the domain %s until either choice', (name) => {
      const domains = [`${name}=web:81`];
      const [problem] = routeApp(services, { domains }).summary.problems;
      const ignored = valuesOf('--ignore-label', problem);
      expect(ignored).toContain(label);
      const publicly = routeApp(services, { domains, settings: { ignored_labels: ignored } });
      expect([...publicly.summary.problems, ...publicly.problems]).toEqual([]);
      const [privateChoice] = problem?.split('To make it public') ?? [];
      const privately = routeApp(services, {
        domains,
        settings: { ignored_labels: valuesOf('--ignore-label', privateChoice) },
        context: { protectedSites: valuesOf('--protect', privateChoice) },
      });
      expect(privately.summary.problems).toEqual([]);
    });

    it('keeps the default domain from being served', () => {
      const { summary, release } = routeApp(services, defaultDomain);
      expect(release?.domains).toEqual([]);
      expect(summary.problems).toEqual([]);
    });
  });

  it.each<[string[], number]>([
    [[`${host}/admin`], 0],
    [['*'], 0],
    [[`${host}/admin/users`], 1],
    [['other.example.com'], 1],
  ])('for /admin, with the protected sites %j, is %d problems', (protectedSites, count) => {
    const options = { domains: [host], context: { protectedSites } };
    expect(routeApp({ web: withAdminRouter('a:b') }, options).summary.problems).toHaveLength(count);
  });

  it('is a problem although another middleware in the same label is ignored', () => {
    const settings = { ignored_labels: [`${ROUTER}.middlewares=hsts@file`] };
    const { summary } = routeApp({ web: using('hsts@file,sso@file') }, { domains: [host], settings });
    expect(valuesOf('--ignore-label', summary.problems[0])).toEqual([`${ROUTER}.middlewares=sso@file`]);
  });

  it('does not remove a default domain that is served, so that a failover retains it', () => {
    const { summary, release } = routeApp({ web: withMd5Password }, { settings: defaultDomain.settings });
    expect(release?.domains).toEqual(['shop.base.example']);
    expect(summary.problems).toEqual([expect.stringContaining(USERS)]);
  });

  it("is found in a tenant's app, which loses its proxy labels", () => {
    const { summary } = routeApp({ web: withMd5Password }, { domains: [host], owner: 'agency' });
    expect(summary.problems).toEqual([expect.stringContaining(USERS)]);
  });

  it('affects only its own host', () => {
    const labels = {
      ...withAdminRouter('a:b').labels,
      'traefik.http.routers.admin.rule': 'Host(`a.example`)',
    };
    expect(routeApp({ web: { labels } }).summary.suggestedDomains).toEqual([`${host}=web:81`]);
  });
});

describe('a label that covey applies', () => {
  const api = `${HOST} && PathPrefix(\`/api\`)`;
  const password = `bob ${HASH.replaceAll('$$', '$')}`;

  it.each<[string, object, string]>([
    ['an address list', using('office', { [RANGE]: '10.0.0.0/8, ::1' }), 'not client_ip 10.0.0.0/8 ::1'],
    ['a bcrypt password', using('auth', { [USERS]: `bob:${HASH}` }), password],
    [
      'a chain',
      using('all', { 'traefik.http.middlewares.all.chain.middlewares': 'auth', [USERS]: `bob:${HASH}` }),
      password,
    ],
    ['a second router', withAdminRouter(`bob:${HASH}`), 'path_regexp (?i)^/admin'],
    [
      'a stripped prefix',
      using('cut', {
        [`${ROUTER}.rule`]: api,
        'traefik.http.middlewares.cut.stripprefix.prefixes': '/x,/api',
      }),
      'uri strip_prefix /api',
    ],
    ['HTTPS', traefik({ [PORT.replace('port', 'scheme')]: 'https' }), 'https://shop-web-1:81'],
    ['gRPC', traefik({ [PORT.replace('port', 'scheme')]: 'h2c' }), 'h2c://shop-web-1:81'],
    [
      'certificates, compression and a redirect to HTTPS',
      using('zip', {
        'traefik.enable': 'true',
        'traefik.docker.network': 'proxy',
        [`${ROUTER}.entrypoints`]: 'websecure',
        [`${ROUTER}.tls.certresolver`]: 'acme',
        'traefik.http.middlewares.zip.compress': 'true',
        'traefik.http.routers.plain.rule': HOST,
        'traefik.http.routers.plain.entrypoints': 'web',
        'traefik.http.routers.plain.middlewares': 'to-https@file',
      }),
      '{\n\treverse_proxy shop-web-1:81\n}',
    ],
    [
      'Traefik 1',
      traefik1({ 'traefik.frontend.whiteList.sourceRange': '10.0.0.1' }),
      'not client_ip 10.0.0.1',
    ],
    [
      'PathPrefixStrip',
      traefik1({ 'traefik.frontend.rule': `Host:${host};PathPrefixStrip:/a` }),
      'prefix /a',
    ],
    ['basic_auth', caddy({ 'caddy.basic_auth': '*', 'caddy.basic_auth.bob': HASH }), password],
    [
      'handle_path',
      {
        labels: {
          caddy: host,
          'caddy.handle_path': '/a/*',
          'caddy.handle_path.0_reverse_proxy': '{{upstreams}}',
        },
      },
      'uri strip_prefix /a',
    ],
    ['VIRTUAL_DEST', nginx({ VIRTUAL_PATH: '/a/', VIRTUAL_DEST: '/', VIRTUAL_ENV: '/x' }), 'strip_prefix /a'],
  ])('is in the Caddyfile of the suggested domains, as with %s', (_, web, expected) => {
    const domains = routeApp({ web }).summary.suggestedDomains;
    const { summary, release } = routeApp({ web }, { domains });
    expect(summary).toMatchObject({ problems: [], warnings: [] });
    expect(release?.caddyfile).toContain(expected);
  });

  it('also protects another domain and the default domain of its service', () => {
    const web = using('auth', { [USERS]: `bob:${HASH}` });
    for (const options of [{ domains: ['staging.example.com'] }, defaultDomain])
      expect(routeApp({ web }, options).release?.caddyfile).toContain(password);
  });

  it.each<[string, Services, string, string]>([
    [
      'a host that could stand for a public or a private one',
      {
        web: {
          labels: {
            ...withAdminRouter(`bob:${HASH}`).labels,
            'traefik.http.routers.admin.rule': 'Host(`a.example`)',
          },
        },
      },
      'new.example.com=web:81',
      USERS,
    ],
    [
      'more paths than the labels publish',
      { web: traefik({ [`${ROUTER}.rule`]: api }) },
      host,
      `${ROUTER}.rule`,
    ],
    ['another port of the service', { web: using('office', { [RANGE]: '::1' }) }, `${host}=web:82`, RANGE],
    [
      "a path that is another service's",
      { web: { expose: ['80'] }, b: using('office', { [`${ROUTER}.rule`]: api, [RANGE]: '::1' }) },
      `${host}=web:80`,
      RANGE,
    ],
  ])('is a problem for a domain with %s', (_, services, domain, label) => {
    expect(routeApp(services, { domains: [domain] }).summary.problems).toEqual([
      expect.stringContaining(label),
    ]);
  });

  it('is left out if it is ignored', () => {
    const options = { domains: [host], settings: { ignored_labels: [RANGE] } };
    const { release } = routeApp({ web: using('office', { [RANGE]: '::1' }) }, options);
    expect(release?.caddyfile).toContain('{\n\treverse_proxy shop-web-1:81\n}');
  });
});

describe("a project's own Traefik", () => {
  const proxy = { image: 'traefik:3', ...publish('80:80') };

  it('applies the passwords itself', () => {
    const services = { proxy, web: withMd5Password };
    expect(routeApp(services).summary.suggestedDomains).toEqual([host]);
    expect(routeApp(services, { domains: [host] }).summary.problems).toEqual([]);
    expect(routeApp(services, { domains: [`${host}=web`] }).summary.problems).toHaveLength(1);
  });

  it("cannot apply an address list, because it sees only covey's address", () => {
    const services = { proxy, web: using('office', { [RANGE]: '172.16.0.0/12' }) };
    expect(routeApp(services).summary.suggestedDomains).toEqual([]);
    expect(routeApp(services, { domains: [host] }).summary.problems).toEqual([
      expect.stringContaining(RANGE),
    ]);
  });

  it('is not bypassed if its entry point has a middleware', () => {
    const command = ['--entrypoints.websecure.http.middlewares=sso@file'];
    const services = { proxy: { ...proxy, command }, web: traefik({}) };
    expect(routeApp(services, { domains: [host] }).summary.problems).toEqual([]);
    expect(routeApp(services, { domains: [`${host}=web`] }).summary.problems).toEqual([
      expect.stringContaining('sso@file'),
    ]);
  });

  it('is not any service that publishes port 80', () => {
    const web = { ...withMd5Password, image: 'traefik/whoami', ...publish('80:81') };
    expect(routeApp({ web }).summary.suggestedDomains).toEqual([]);
    expect(routeApp({ web }, { domains: [host] }).summary.problems).toHaveLength(1);
  });
});

it("rejects a site whose snippet would admit private addresses behind the project's own Caddy", () => {
  const labels = {
    caddy: '(lan)',
    'caddy.@outside.not': 'remote_ip private_ranges',
    'caddy.abort': '@outside',
  };
  const proxy = { image: 'lucaslorentz/caddy-docker-proxy', labels, ...publish('80:80') };
  const { summary } = routeApp({ proxy, web: caddy({ 'caddy.import': 'lan' }) }, { domains: [host] });
  expect(summary.problems).toEqual([expect.stringContaining('caddy.import')]);
});

it('applies the scheme of a Traefik service without a router', () => {
  const web = { labels: { [PORT]: '81', [PORT.replace('port', 'scheme')]: 'https' } };
  const { summary, release } = routeApp({ web }, { domains: [host] });
  expect(summary.problems).toEqual([]);
  expect(release?.caddyfile).toContain('https://shop-web-1:81');
});

it('leaves a host to a CADDYFILE, and names the labels that it replaces', () => {
  const environment = { CADDYFILE: `${host} {\n reverse_proxy $$CONTAINER:81\n}` };
  expect(routeApp({ web: { ...withMd5Password, environment } }).summary).toMatchObject({
    suggestedDomains: [],
    problems: [],
    warnings: [{ message: expect.stringContaining(USERS) }],
  });
});

it('serves a service with traefik.enable=false only at a requested domain', () => {
  const web = { ...traefik({ 'traefik.enable': 'False' }), expose: ['81'] };
  const { summary } = routeApp({ web }, defaultDomain);
  expect(summary).toMatchObject({ sites: [], suggestedDomains: [] });
  expect(summary.warnings?.[0]?.message).toContain('traefik.enable');
  expect(routeApp({ web }, { domains: [host] }).summary).toMatchObject({
    problems: [],
    sites: [{ port: 81 }],
  });
});

it('warns about an open port that leads past a password, and about no other port', () => {
  const { warnings } = routeApp({ web: { ...withMd5Password, ...publish('8080:81', '2222:22') } }).summary;
  expect(warnings?.filter(({ reason }) => reason === 'protection-bypassed')).toMatchObject([
    { message: expect.stringContaining(USERS), fix: expect.stringContaining('--unpublish 8080') },
  ]);
});

it('names a TCP router, and serves the HTTP router of the same service', () => {
  const web = traefik({
    'traefik.tcp.routers.ssh.rule': 'HostSNI(`*`)',
    'traefik.tcp.services.ssh.loadbalancer.server.port': '22',
  });
  expect(routeApp({ web }, { domains: [host] }).summary).toMatchObject({
    problems: [],
    warnings: [{ message: expect.stringContaining('traefik.tcp.routers.ssh.rule') }],
  });
});

it('adds ignored labels to the stored ones, and resets them with an empty name', () => {
  const stored = changeSettings(changeSettings(undefined, { ignoreLabels: ['a'] }), { ignoreLabels: ['b'] });
  expect(changeSettings(stored, {}).ignored_labels).toEqual(['a', 'b']);
  expect(changeSettings(stored, { ignoreLabels: [''] }).ignored_labels).toEqual([]);
  expect(() => changeSettings(stored, { ignoreLabels: ['a\nb'] })).toThrow('not valid');
});

it("gives a release the record's protected sites, and whether its default domain is new", () => {
  const settings = appSettingsSchema.parse(defaultDomain.settings);
  expect(releaseSettingsOf('shop', { settings, protection: [{ site: '*' }] })).toMatchObject({
    protectedSites: ['*'],
    isDefaultDomainNew: true,
  });
  expect(releaseSettingsOf('shop', { settings, domains: ['shop.base.example'] })).toEqual({
    app: 'shop',
    settings,
  });
});

describe('the status of an app', () => {
  /** Version 0.3.0 served each site plainly, and its summary lists no labels. */
  function problemOf(
    web: object,
    { isOld = true, ...fields }: { isOld?: boolean; protection?: object[] } = {},
  ) {
    const { model, summary, release } = routeApp({ web }, { domains: [host] });
    const caddyfile = (isOld ? routeApp({ web: publish('81:81') }, { domains: [host] }).release : release)
      ?.caddyfile;
    const record = recordSchema.parse({ repo_url: 'r', branch: 'b', master: 'n1', caddyfile, ...fields });
    const pinned = isOld ? { ...model, [SUMMARY_KEY]: { ...summary, siteLabels: undefined } } : model;
    return exposedSitesProblem({ name: 'shop', record }, siteLabelsOfRelease(pinned));
  }
  const office = using('office', { [RANGE]: '::1' });

  it('names the site, the label and the commands if version 0.3.0 has dropped a password', () => {
    expect(problemOf(withMd5Password)).toEqual({
      found: `shop serves ${host} to everyone, without these proxy labels: ${USERS}`,
      fix: `To require a password, run \`covey domain protect shop ${host}\`. If it is meant to be public, run \`covey domain add shop ${host}=web:81 --ignore-label ${USERS}\`.`,
    });
  });

  it('suggests a deploy if that applies the labels, and has no problem after it', () => {
    expect(problemOf(office)?.fix).toContain(
      `To apply the labels, run \`covey domain add shop ${host}=web:81\`.`,
    );
    expect(problemOf(office, { isOld: false })).toBeUndefined();
  });

  it('has no problem if the site is protected, or if the labels restrict nothing', () => {
    expect(problemOf(withMd5Password, { protection: [{ site: host, id: '1' }] })).toBeUndefined();
    expect(problemOf(using('h', { 'traefik.http.middlewares.h.headers.framedeny': 'true' }))).toBeUndefined();
  });
});
