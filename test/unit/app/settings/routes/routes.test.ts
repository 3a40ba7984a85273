import { describe, expect, it } from 'vitest';
import { limitsSchema } from '../../../../../src/access/people.ts';
import { describeRelease } from '../../../../../src/app/definition/describe.ts';
import { withoutAppliedSettings } from '../../../../../src/app/settings/apply.ts';
import { summaryOf } from '../../../../../src/app/settings/summary.ts';
import { validateTenantRelease } from '../../../../../src/app/tenant/validate.ts';
import { unescapeDollars } from '../../../../../src/docker/compose/model.ts';
import { pinModel, unpinModel } from '../../../../../src/docker/compose/pinned.ts';
import { toPreviewModel } from '../../../../../src/docker/compose/preview.ts';
import {
  APP_ROOT,
  publish,
  type RoutedAppOptions,
  routeApp,
  VOLUME_DRIVER,
} from '../../../../support/routed-app.ts';

const host = 'shop.example.com';
const domains = [host];
const cluster = { networks: { cluster_default: { name: 'cluster_default', external: true } } };
type Services = Record<string, object>;

describe('the upstream of a domain', () => {
  const traefik = (name: string, port: string) => ({
    labels: {
      'traefik.http.routers.r.rule': `Host(\`${name}\`)`,
      'traefik.http.services.s.loadbalancer.server.port': port,
    },
  });

  it.each<[string, Services, string, string]>([
    ['the only published web port', { web: publish('8080:3000'), db: publish('5432:5432') }, '', 'web:3000'],
    [
      'the port besides SSH and UDP',
      { git: publish('2222:22', '3000:3000', '9000:9000/udp') },
      '',
      'git:3000',
    ],
    [
      'the service that publishes port 80',
      { edge: publish('80:8080'), api: publish('3000:3000') },
      '',
      'edge:8080',
    ],
    ['the plain one of two twin ports', { web: publish('8080:80', '8443:443') }, '', 'web:80'],
    [
      'a lone port that is usually a debugger',
      { a: publish('5005:5005'), db: publish('5432:5432') },
      '',
      'a:5005',
    ],
    ['a lone dynamic port', { a: publish('50000:50000', '2222:22') }, '=a', 'a:50000'],
    ['an exposed port', { app: { expose: ['4000'] }, worker: {} }, '', 'app:4000'],
    [
      'a health check',
      { app: { healthcheck: { test: ['CMD', 'curl', 'http://localhost:81/'] } } },
      '',
      'app:81',
    ],
    ['a well-known image', { blog: { image: 'ghost:5' }, db: { image: 'mysql:8' } }, '', 'blog:2368'],
    [
      'the app and not its search engine',
      { app: publish('81:81'), es: { image: 'elasticsearch', ...publish('9200:9200') } },
      '',
      'app:81',
    ],
    ["Traefik's label for that host", { a: traefik('a.example.com', '1'), b: traefik(host, '2') }, '', 'b:2'],
    ['VIRTUAL_PORT', { a: { environment: { VIRTUAL_HOST: 'x.example', VIRTUAL_PORT: '82' } } }, '', 'a:82'],
    ["Coolify's variable", { a: { environment: { SERVICE_FQDN_A_83: null } } }, '', 'a:83'],
    ["a named service's port", { a: publish('81:81'), b: publish('82:82') }, '=b', 'b:82'],
    ["a named port's service", { a: publish('81:81'), b: publish('82:82') }, '=82', 'b:82'],
    ['a port that is not published', { a: publish('81:81'), b: {} }, '=b:7', 'b:7'],
    [
      'a service outside inactive profiles',
      { a: publish('81:81'), b: { ...publish('82:82'), profiles: ['x'] } },
      '',
      'a:81',
    ],
  ])('is %s', (_, services, suffix, expected) => {
    const { summary, release } = routeApp(services, { domains: [`${host}${suffix}`] });
    expect(summary.problems).toEqual([]);
    expect(summary.sites.map(({ service, port }) => `${service}:${port}`)).toEqual([expected]);
    expect(release?.domains).toEqual([host]);
  });

  it('is a question with the likelier candidate first, and a problem with the exact flags', () => {
    const { summary, release } = routeApp({ api: publish('81:81'), web: publish('82:82') }, { domains });
    expect(summary.questions).toMatchObject([
      { domain: host, candidates: [{ service: 'web' }, { service: 'api' }] },
    ]);
    expect(summary.problems).toEqual([
      expect.stringContaining(`\`--domain ${host}=web:82\`, \`--domain ${host}=api:81\``),
    ]);
    expect(release?.domains).toEqual([]);
  });

  it.each<[Services, string, string]>([
    [{ app: {} }, '', `--domain ${host}=app:PORT`],
    [{ app: publish('2222:22', '25:25', '9229:9229') }, '', 'No web port'],
    [{ app: publish('50000:50000', '50000:50000/udp') }, '', 'No web port'],
    [{ app: publish('50000:50000', '50001:50001') }, '', 'No web port'],
    [{ api: { expose: ['81'] }, frontend: { depends_on: { api: {} } } }, '', 'several services'],
    [{ app: {} }, '=constructor:80', 'which the app does not run'],
    [{ app: { network_mode: 'none' } }, '=app:80', 'network_mode: none'],
    [{ app: { network_mode: 'host' }, db: { network_mode: 'host' } }, '=app:81', 'network_mode: host'],
  ])('is a problem for %j with %j', (services, suffix, problem) => {
    const { summary, problems } = routeApp(services, { domains: [`${host}${suffix}`] });
    expect(summary).toMatchObject({ sites: [], problems: [expect.stringContaining(problem)] });
    expect(problems).toEqual([]);
  });

  it.each([
    [`${host}/api=streaming`, ['web', 'streaming']],
    [`${host}/api=streaming:4000`, ['web', 'streaming']],
    [`api.${host}=streaming`, ['streaming']],
  ])('is inferred by elimination only on the same host: with %s, the sites are %j', (other, expected) => {
    const services = { web: publish('3000:3000'), streaming: publish('4000:4000') };
    const { summary } = routeApp(services, { domains: [host, other] });
    expect(summary.sites.map(({ service }) => service)).toEqual(expected);
  });

  it('is not an unusual lone port for the host under the base domain', () => {
    const settings = { domains: [{ host, path: '', optional: true }] };
    const { summary } = routeApp({ game: publish('25565:25565') }, { settings });
    expect(summary).toMatchObject({ sites: [], problems: [], ports: [{ reach: 'every-node' }] });
  });

  it('is never written into a Caddyfile if the stored domain is invalid', () => {
    const settings = { domains: [{ host: 'a.example {\n}\nb.example', path: '' }] };
    const { summary, release } = routeApp({ web: publish('81:81') }, { settings });
    expect(summary.problems).toEqual([expect.stringContaining('invalid hostname')]);
    expect(release?.caddyfile).toBe('');
  });

  it('comes from the stored settings if x-covey has the same address', () => {
    const top = { 'x-covey': { domains: [`${host}=a:1`, `*.${host}/v1=a:2`] } };
    expect(routeApp({ a: {} }, { domains: [`${host}=a:3`], top }).summary.sites).toEqual([
      { url: `https://${host}`, service: 'a', port: 3 },
      { url: `https://*.${host}/v1`, service: 'a', port: 2 },
    ]);
  });

  it("suggests the hosts in other proxies' labels", () => {
    const b = { labels: { caddy: 'b.example.com', 'caddy.reverse_proxy': '{{upstreams 81}}' } };
    expect(routeApp({ a: traefik(host, '82'), b }).summary.suggestedDomains).toEqual([
      `${host}=a:82`,
      'b.example.com=b:81',
    ]);
  });
});

describe('a routed service', () => {
  it('keeps its networks and its environment, and joins the network of the proxies', () => {
    const { model, release } = routeApp({ web: publish('8080:80') }, { domains });
    expect(model.services.web).toEqual({
      image: 'example/web:1',
      networks: { default: null, 'covey-proxy': null },
    });
    expect(release?.caddyfile).toContain('reverse_proxy shop-web-1:80');
  });

  it('is reached through the service whose network it shares', () => {
    const services = { vpn: { container_name: 'tunnel' }, app: { network_mode: 'container:tunnel' } };
    const { model, release } = routeApp(services, { domains: [`${host}=app:81`] });
    expect(model.services.app).toMatchObject({ network_mode: 'service:vpn', depends_on: { vpn: {} } });
    expect(release?.caddyfile).toContain('shop-vpn-1:81');
  });

  it.each(['bridge', 'host'])('leaves network_mode: %s', (mode) => {
    const { model, release } = routeApp({ web: { network_mode: mode, ...publish('80:80') } }, { domains });
    expect(model.services.web?.network_mode).toBeUndefined();
    expect(release?.domains).toEqual([host]);
  });

  it('gets a container name of at most 63 characters', () => {
    const { release } = routeApp(
      { ['w'.repeat(40)]: publish('80:80') },
      { domains, project: 'p'.repeat(40) },
    );
    expect(Object.values(release?.containers ?? {})).toEqual([expect.stringMatching(/^p[\w-]{62}$/)]);
  });

  it('starts without a profile once the profile is enabled', () => {
    const services = { a: { profiles: ['x'] }, b: { profiles: ['y'], container_name: 'bee' } };
    const { model, summary } = routeApp(services, { top: { 'x-covey': { profiles: ['x'] } } });
    expect(summary.services.map(({ name }) => name)).toEqual(['a']);
    expect(model.services.b).toMatchObject({ profiles: ['y'], networks: { default: { aliases: ['bee'] } } });
  });
});

describe('a published port', () => {
  const range = (count: number) => Array.from({ length: count }, (_, at) => `${6000 + at}:${6000 + at}`);

  it.each([
    [['2222:22'], '2222', 'every-node', 0],
    [['0.0.0.0:2222:22', ':::2222:22'], '2222', 'every-node', 0],
    [range(20), '6000-6019', 'every-node', 0],
    [range(21), '6000-6020', 'master', 21],
    [['127.0.0.1:81:81'], '81', 'loopback', 1],
    [['10.0.0.1:81:81'], '81', 'master', 1],
    [['53:53/udp'], '53', 'master', 1],
    [['81'], '', 'closed', 0],
    [['9999:81'], '9999', 'closed', 0],
  ])('%j is listed as %j and %s', (mappings, published, reach, publishedByDocker) => {
    const { summary, model, release } = routeApp(
      { app: publish(...mappings) },
      { settings: { unpublished: [9999] } },
    );
    expect(summary.ports).toMatchObject([{ published, reach }]);
    expect(model.services.app?.ports ?? []).toHaveLength(publishedByDocker);
    expect(Object.keys(release?.haproxy ?? {}).length > 0).toBe(reach === 'every-node');
  });

  it("has HAProxy names that contain the app's project", () => {
    expect(routeApp({ git: publish('2222:22') }).release?.haproxy).toEqual({
      'shop-port-2222': {
        frontend: { mode: 'tcp', bind: ['*:2222'] },
        backends: [{ name: 'shop-port-2222', port: 22, peer_port: 2222, ct: 'shop-git-1' }],
      },
    });
  });

  it.each<[Services, string]>([
    [{ a: publish('80:80', '443:443') }, 'ports 80 and 443'],
    [{ a: publish('22:22') }, '--unpublish 22'],
    [{ a: publish('127.0.0.1:7700:7700') }, '--unpublish 7700'],
    [{ a: publish('81:81'), b: publish('81:82') }, 'both a:81 and b:82'],
  ])('of %j is one problem, and the release can still be described', (services, problem) => {
    const { summary, release } = routeApp(services);
    expect(summary.problems).toEqual([expect.stringContaining(problem)]);
    expect(release).toBeDefined();
  });
});

describe('networks', () => {
  const networks = {
    back: { name: 'fixed' },
    edge: { name: 'traefik', external: true },
    lan: { name: 'lan', external: true },
  };
  const web = {
    networks: { back: null, edge: null, lan: null },
    container_name: 'www',
    devices: ['/dev/dri:/dev/dri'],
  };

  it("become the instance's own, except for unknown external ones", () => {
    const { model, summary } = routeApp({ web }, { top: { networks } });
    expect(model.networks).toMatchObject({ back: { name: 'shop_back' }, edge: { name: 'shop_edge' } });
    expect(summary.needs).toEqual(['the network lan', 'the device /dev/dri']);
  });

  it('and containers retain their names in an adopted app', () => {
    const { model } = routeApp({ web }, { top: { networks }, settings: { adopted: true } });
    expect(model).toMatchObject({ networks, services: { web: { container_name: 'www' } } });
  });
});

describe('a CADDYFILE variable', () => {
  const site = (upstream: string) => ({ CADDYFILE: `old.example.com {\n reverse_proxy ${upstream}\n}\n` });

  it("is left to the service's own Caddy if nothing marks it as covey's", () => {
    const front = { environment: { CADDYFILE: ':8000 {\n respond 1\n}' } };
    const { model, release } = routeApp({ front }, { domains: [`${host}=front:8000`] });
    expect(model.services.front?.environment).toEqual(front.environment);
    expect(release?.domains).toEqual([host]);
  });

  it('works beside a domain if it uses $CONTAINER', () => {
    const { release } = routeApp(
      { web: { environment: site('$$CONTAINER:81') } },
      { domains: [`${host}=web:82`] },
    );
    expect(release?.domains).toEqual(['old.example.com', host]);
  });

  it('reaches another service by its former container name', () => {
    const services = {
      web: { environment: site('backend:81'), networks: { cluster_default: null } },
      api: { container_name: 'backend' },
    };
    expect(routeApp(services, { top: cluster }).release?.caddyfile).toContain('shop-api-1:81');
  });
});

describe('the keys that applySettings adds', () => {
  const forged = { 'x-covey-routes': { web: { CADDYFILE: 'bank.example.com' } }, 'x-covey-summary': {} };

  it('replace those of the compose file, or are removed if the app has no settings', () => {
    expect(routeApp({ web: {} }, { top: forged }).release?.domains).toEqual([]);
    expect(withoutAppliedSettings({ name: 'shop', ...forged })).toEqual({ name: 'shop' });
  });

  it('are escaped like the rest of the model, and survive pinning', () => {
    const { escaped } = routeApp({ web: { image: 'a$$b', ...publish('81:81') } }, { domains });
    expect(JSON.stringify(escaped).replaceAll('$$', '')).not.toContain('$');
    expect(summaryOf(unescapeDollars(escaped))?.services).toMatchObject([{ image: 'a$b' }]);
    expect(unpinModel(pinModel(escaped, { images: {}, logLimits: undefined }))).toEqual(escaped);
  });

  it("have the preview's hosts and no ports in a preview", () => {
    const { escaped } = routeApp({ web: publish('80:80', '443:443', '53:53/udp', '2222:22') }, { domains });
    const preview = toPreviewModel(escaped, {
      hosts: { [host]: `x.${host}` },
      project: 'shop',
      dir: APP_ROOT,
    });
    const release = describeRelease({
      config: unescapeDollars(preview),
      project: 'shop',
      commit: 'c',
      driver: VOLUME_DRIVER,
      hasUpdateScript: false,
    });
    expect(release).toMatchObject({
      domains: [`x.${host}`],
      warnings: [],
      summary: { sites: [{ url: `https://x.${host}` }] },
    });
    expect(release.haproxy).toEqual({});
    expect(Object(preview)['x-preview'].ports).toContainEqual({ service: 'web', from: 2222, to: 2222 });
  });
});

describe("a tenant's app with settings", () => {
  const limits = limitsSchema.parse({ domains: ['*.example.com'], ports: [9000, 9100] });
  const stored = (settings: object) => ({
    '.git/covey-settings.json': JSON.stringify({ app: 'shop', settings }),
  });

  async function violationsOf(
    services: Services,
    options: RoutedAppOptions,
    files: Record<string, string> = stored({}),
  ) {
    const { model } = routeApp(services, { owner: 'agency', ...options });
    const checkout = {
      starts: ['compose.yaml'],
      read: async (file: string) => files[file],
      leaves: async () => false,
      leaving: async () => new Set<string>(),
      config: async () => model,
    };
    const context = {
      limits,
      project: options.project ?? 'shop',
      releaseDir: APP_ROOT,
      driver: VOLUME_DRIVER,
      taken: ['mysql'],
    };
    return (await validateTenantRelease(checkout, context)).refusals.map(({ what }) => what);
  }

  const volume = (source: string) => [{ type: 'volume', source, target: '/data', bind: { selinux: 'z' } }];
  const wordpress = {
    wordpress: {
      image: 'wordpress:6',
      container_name: 'wp',
      memswap_limit: '1024',
      labels: { 'traefik.enable': 'true' },
      volumes: [
        ...volume('files'),
        { type: 'bind', source: '/etc/localtime', target: '/etc/localtime', read_only: true },
      ],
      ...publish('80:80', '443:443', '9001:22'),
    },
    db: {
      image: 'mariadb:11',
      container_name: 'mysql',
      volumes: volume('rows'),
      ...publish('3306', '127.0.0.1:3306:3306'),
    },
  };
  const top = { volumes: { files: { name: 'files' }, rows: { name: 'shop_rows' } } };

  it('passes the policy and can be pinned after the harmless keys are dropped', async () => {
    expect(await violationsOf(wordpress, { domains, top })).toEqual([]);
    const { escaped } = routeApp(wordpress, { domains, top, owner: 'agency' });
    expect(pinModel(escaped, { images: {}, logLimits: undefined, tenant: { name: 'agency' } })).toMatchObject(
      {
        networks: { 'covey-proxy': { name: 'covey-proxy-shop', external: true } },
      },
    );
  });

  it.each<[Services, string, string]>([
    [{ web: publish('81:81') }, 'bank.example.org', 'bank.example.org is not an allowed domain'],
    [{ web: publish('81:81', '2222:22') }, host, 'not allowed to use node port 2222'],
    [{ 'bank-web-1': publish('81:81') }, host, "could be the name of another app's container"],
    [{ 'shop-online.com': publish('81:81') }, host, 'could shadow an external host'],
  ])('is refused with %j and the domain %s', async (services, domain, violation) => {
    expect(await violationsOf(services, { domains: [domain] })).toEqual([expect.stringContaining(violation)]);
  });

  it("cannot be pinned with a service that is named like another app's container", () => {
    const { escaped } = routeApp({ 'bank-web-1': publish('81:81') }, { domains, owner: 'agency' });
    expect(() => pinModel(escaped, { images: {}, logLimits: undefined, tenant: { name: 'agency' } })).toThrow(
      'could shadow',
    );
  });

  it('gets no alias in a public domain, even if it is named like one', () => {
    const { escaped } = routeApp({ example: publish('81:81') }, { domains, owner: 'agency', project: 'com' });
    expect(pinModel(escaped, { images: {}, logLimits: undefined, tenant: { name: 'agency' } })).toMatchObject(
      {
        services: { example: { networks: { 'covey-proxy': { aliases: ['example.com.covey.internal'] } } } },
      },
    );
  });

  it('has the files scanned that its settings name', async () => {
    const files = {
      ...stored({ path: 'app', files: ['prod.yml'] }),
      'app/prod.yml': 'include: [../../other.yml]',
    };
    expect(await violationsOf({ web: {} }, {}, files)).toContain(
      'include: ../../other.yml is outside the repository',
    );
  });

  it('cannot be imitated by an app without settings', async () => {
    expect(await violationsOf({ web: {} }, {}, {})).toEqual([
      'x-covey-routes: this key is reserved for covey',
      'x-covey-summary: this key is reserved for covey',
    ]);
  });
});
