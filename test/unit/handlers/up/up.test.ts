import { describe, expect, test } from 'vitest';
import { limitsSchema } from '../../../../src/access/people.ts';
import { describeRelease } from '../../../../src/app/definition/describe.ts';
import { identify } from '../../../../src/app/identity.ts';
import { BASE_DOMAIN_KEY, lockKey, USER_PREFIX } from '../../../../src/app/keys.ts';
import { changeSettings, settingsOfReply, withDefaultDomain } from '../../../../src/app/settings/change.ts';
import { defaultHostFor } from '../../../../src/cluster/base-domain.ts';
import { importedImageName } from '../../../../src/docker/images/image-name.ts';
import { joinObservers } from '../../../../src/engine/operations/log.ts';
import type { Action } from '../../../../src/engine/plan.ts';
import type { DeployRequest__Output as DeployRequest } from '../../../../src/generated/covey/v1/DeployRequest.ts';
import type { Progress } from '../../../../src/generated/covey/v1/Progress.ts';
import type { UpRequest__Output as UpRequest } from '../../../../src/generated/covey/v1/UpRequest.ts';
import { deployHandler } from '../../../../src/handlers/apps/deploy/handler.ts';
import { createHostDnsChecks } from '../../../../src/handlers/sites/domains/host-dns.ts';
import { settingsHandler } from '../../../../src/handlers/up/settings-handler.ts';
import { type UpDeps, upHandler } from '../../../../src/handlers/up/up-handler.ts';
import { acceptWarnings } from '../../../../src/lib/accepted-warnings.ts';
import { GIB } from '../../../../src/lib/bytes.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { readWarnings } from '../../../../src/lib/warnings.ts';
import type { Caller } from '../../../../src/rpc/handler.ts';
import { DEPLOY_REQUEST_DEFAULTS } from '../../../../src/workflows/deploy-request.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { fakePeers } from '../../../support/peers.ts';
import { viewOfRecords } from '../../../support/records.ts';
import { publish, routeApp } from '../../../support/routed-app.ts';

const { signal } = new AbortController();
const call = { signal, caller: { name: 'anna', role: 'admin' } } as const;
const [RUNNING, UPLOADED] = ['a'.repeat(40), 'b'.repeat(40)];
const git = { upload: '', repo: 'https://git.example.com/shop', branch: 'main' };
const upload = { upload: UPLOADED, repo: '', branch: '' };
const variables = { version: 'v1', names: [{ name: 'PASSWORD', file: '.env' }] };
const placed = { master: 'n2', slave: 'n3', commit: RUNNING, deploy_id: 'first' };
const shop = {
  ...placed,
  repo_url: 'covey://apps/shop',
  branch: 'covey-up',
  settings: { ...changeSettings(undefined, { source: git, addDomains: ['shop.example.com'] }), variables },
};
const BLOG = 'blog_main.12345';
const blog = { ...placed, repo_url: 'https://git.example.com/blog', branch: 'main' };

interface ClusterOptions {
  /** The services of a release that is routed with the request's settings. */
  project?: Record<string, object>;
  /** Nodes that are too old, whose report is missing, and that are down. */
  older?: string[];
  unknown?: string[];
  down?: string[];
  /** The names on each node that start with the app's project. */
  leftovers?: Record<string, string[]>;
  /** An external network that the release uses, and the nodes that have it. */
  network?: { name: string; on: string[] };
  /** The summary in the release's model. */
  summary?: object;
  /** The keys of the release's replicated volumes. */
  volumes?: string[];
  /** The paths that the running release has written outside of its volumes. */
  written?: string[];
}

/** Returns three fake nodes with the given records, and the steps that ran on them. */
function createCluster(records: Record<string, object>, options: ClusterOptions = {}) {
  const { older = [], unknown = [], down = [], leftovers = {}, network, volumes = [] } = options;
  const kv = fakeKv();
  for (const [name, record] of Object.entries(records)) kv.write(`app/${name}`, JSON.stringify(record));
  const names = ['n1', 'n2', 'n3'];
  const steps: { node: string; action: Action }[] = [];
  const locked: string[] = [];
  const logger = createLogger({ level: 'silent' });
  const run = async (step: { node: string; action: Action }) => {
    steps.push(step);
    const { action } = step;
    if (action.kind === 'fetch')
      return { commit: action.commit || UPLOADED, hasSettings: true, isBounded: true };
    if (action.kind === 'survey')
      return {
        volumes: [],
        images: {},
        running: true,
        containers: [{ id: 'c', service: 'web', name: 'web', image: 'web', spare: false, lasting: true }],
        holds: false,
        creates: false,
        replicas: {},
        missing: network?.on.includes(step.node) ? [] : action.required,
      };
    if (action.kind === 'compare') return { restartsAll: 'the node is fake' };
    if (action.kind === 'writes')
      return { files: {}, ...(options.written && { writes: { paths: options.written, replaced: [] } }) };
    if (action.kind === 'image-volumes') return { ids: {}, origins: {}, volumes: [] };
    if (action.kind === 'build') throw new CoveyError('failed', 'The build failed.');
    if (action.kind !== 'inspect') return undefined;
    const { project, commit } = action;
    if (options.project) {
      const { settings } = steps.findLast((each) => each.action.kind === 'fetch').action.settings;
      const { release, summary } = routeApp(options.project, { settings, project });
      return { ...release, commit, summary };
    }
    const config = {
      services: { web: { image: 'web', ...(network && { networks: { shared: null } }) } },
      networks: { shared: { name: network?.name, external: true } },
      volumes: Object.fromEntries(volumes.map((key) => [key, { name: `${project}_${key}`, driver: 'ours' }])),
      ...(options.summary && { 'x-covey-summary': options.summary }),
    };
    const source = {
      config,
      project,
      commit,
      driver: 'ours',
      hasUpdateScript: true,
      hasPostMigrateScript: true,
      isOld: false,
      nodes: [],
    };
    return { ...describeRelease(source), domains: ['new.example.com'], takes: { cpus: 1, memory: GIB } };
  };
  const load = { memoryAvailableBytes: GIB, storeFreeBytes: 10 * GIB };
  const context = fakeContext({
    node: 'n1',
    kv,
    deployRoot: '/deploy',
    observer: joinObservers([], logger),
    vault: { list: async () => new Map(), find: async () => undefined },
    acquire: async (key: string) => {
      locked.push(key);
      return { signal, fence: 1, guard: {}, release: async () => undefined };
    },
    members: async () =>
      names.map((name) => ({ name, address: '10.0.0.1', state: down.includes(name) ? 'failed' : 'alive' })),
    memory: {
      nodes: () => names.map((name) => ({ name, reachable: !down.includes(name), load })),
      view: () => viewOfRecords(new Map()),
    },
    performerFor: () => ({ run, undo: async () => undefined }),
    peer: fakePeers({
      Snapshots: async () => ({}),
      ProjectNames: async (node) => ({ names: leftovers[node] ?? [] }),
    }),
    faults: { reach: async () => undefined },
    timeouts: { undo: 1_000, observe: 1_000, examine: 1_000 },
  });
  const stateOf = (name: string) => {
    const version = older.includes(name) ? '0.4.0' : '0.6.0';
    return { entries: [{ key: 'peer', value: JSON.stringify({ version, address: '' }) }] };
  };
  const states = new Map(
    names.filter((name) => !unknown.includes(name)).map((name) => [name, stateOf(name)]),
  );
  const deps = {
    ...context,
    gossip: { states: () => states, contacts: () => new Map() },
    variables: { change: async () => ({ ...variables, version: 'v2' }) },
    git: { defaultBranch: async () => 'trunk' },
    ...createHostDnsChecks({
      resolver: { addresses: async () => [], caa: async () => [] },
      addresses: () => ({ nodes: new Map(), recommended: [], proxies: [] }),
      issuer: () => ({ internalCa: false, acme: {} }),
    }),
  } as unknown as UpDeps & Parameters<typeof settingsHandler>[0];
  const flags = {
    master: '',
    slave: '',
    wait: false,
    planOnly: true,
    requestId: '',
    protect: [],
    protectFrom: [],
    open: [],
    publish: [],
  };
  return {
    kv,
    deps,
    locked,
    steps,
    fetched: () =>
      steps.flatMap(({ node, action }) => (action.kind === 'fetch' ? { node, ...action } : []))[0],
    up: (request: Partial<UpRequest>, caller: Caller = call.caller) =>
      Array.fromAsync(
        upHandler(deps)({ ...flags, app: 'shop', ...request } as UpRequest, { signal, caller }),
      ),
    deploy: (request: Partial<DeployRequest>) =>
      Array.fromAsync(
        deployHandler(deps)({ ...DEPLOY_REQUEST_DEFAULTS, ...flags, ...request } as DeployRequest, call),
      ),
  };
}

describe('Up', () => {
  test('takes only discard_writes as the consent to leave unprotected writes behind', async () => {
    const up = (consent: object) =>
      createCluster({ shop }, { written: ['./orders'] }).up({ source: upload, planOnly: false, ...consent });
    await expect(up({ acceptDefaults: true })).rejects.toMatchObject({ reason: 'unprotected-writes' });
    await expect(up({ discardWrites: true })).rejects.not.toMatchObject({ reason: 'unprotected-writes' });
  });

  test('plans a new app from an upload, with the base domain and a DNS warning', async () => {
    const cluster = createCluster({});
    cluster.kv.write(BASE_DOMAIN_KEY, 'apps.example.com');
    const messages = await cluster.up({ source: upload, acceptDefaults: true });
    expect(cluster.fetched()).toMatchObject({
      node: 'n1',
      repo: 'covey://apps/shop',
      branch: 'covey-up',
      commit: UPLOADED,
      settings: {
        acceptDefaults: true,
        settings: { domains: [{ host: 'shop.apps.example.com', optional: true }] },
      },
    });
    const plan = messages.find((message) => message.plan)?.plan;
    expect(plan?.warningDetails).toContainEqual(expect.objectContaining({ reason: 'domain-not-pointed' }));
    expect(plan?.steps?.map(({ node }) => node)).toContain('n2');
  });

  describe('an app from a template', () => {
    const source = { ...upload, template: { catalog: 'lab', name: 'shop', commit: UPLOADED } };

    /** Returns who is admitted to each entrance of the plan. */
    async function accessAfter(request: object, records = {}) {
      const cluster = createCluster(records, { project: { web: { image: 'web', ...publish('2222:22') } } });
      const addDomains = ['new.example.com=web:80', 'api.example.com=web:81'];
      const messages = await cluster.up({ source, addDomains, ...request });
      const { after } = messages.findLast(({ plan }) => plan).plan.entrances;
      return Object.fromEntries(
        after.map(({ name, clients, conditions }) => [name, conditions[0]?.method ?? clients]),
      );
    }
    const access = (site: string, api: string, port: string) => ({
      'new.example.com': site,
      'api.example.com': api,
      2222: port,
    });

    test.each([
      [[], access('sign-in', 'sign-in', 'nobody')],
      [['api.example.com'], access('sign-in', 'anyone', 'nobody')],
      [['2222'], access('sign-in', 'sign-in', 'anyone')],
      [['*'], access('anyone', 'anyone', 'anyone')],
    ])('is installed with only the entrances %j open', async (open, expected) => {
      expect(await accessAfter({ open })).toEqual(expected);
    });

    test('gets no rule in an upgrade', async () => {
      expect(await accessAfter({}, { shop })).toMatchObject({ 'api.example.com': 'anyone' });
    });
  });

  const services = ['db', 'web'].map((name) => ({ name, image: name, built: false }));

  test.each([
    [
      { set: ['OPEN', 'USED'] },
      /^No service uses the variable OPEN,.*`covey env set shop SERVICE:OPEN`.*db, web/,
    ],
    [{ generate: ['OPEN'] }, /^No service uses the variable OPEN,/],
    [{ unset: ['PASSWORD', 'PASWORD'] }, /^shop has no variable PASWORD,.*`covey env list shop`/],
  ])('warns each time about the variables of %j that have no effect', async (names, expected) => {
    const { set, generate, unset } = { set: [], generate: [], unset: [], ...names };
    const cluster = createCluster({ shop }, { summary: { services, unusedVariables: ['EARLIER', 'OPEN'] } });
    const messages = await cluster.up({
      variables: { files: [], set: set.map((name) => ({ name, value: Buffer.from('1') })), generate, unset },
    });
    const plan = messages.find((message) => message.plan)?.plan;
    const warnings = readWarnings(Object(plan)).filter(({ reason }) => reason === 'variable-unused');
    expect(warnings.map(({ message, fix }) => `${message} ${fix}`)).toEqual([
      expect.stringMatching(expected),
    ]);
    expect(acceptWarnings(warnings)).toEqual([]);
  });

  describe("a service's variable", () => {
    const generating = (name: string) => ({ variables: { files: [], set: [], unset: [], generate: [name] } });

    test('is rejected if the request names an unknown service, but not if an earlier one did', async () => {
      const summary = { services, unusedVariables: ['wbe:KEY'] };
      const cluster = createCluster({ shop }, { summary });
      await expect(cluster.up(generating('wbe:KEY'))).rejects.toMatchObject({
        code: 'not-found',
        message: expect.stringContaining('no service wbe'),
        hint: expect.stringContaining('db, web'),
      });
      expect((await cluster.up(generating('web:KEY'))).some(({ plan }) => plan)).toBe(true);
    });

    test("causes a warning if it overrides the app's variable that a request sets", async () => {
      const names = [{ name: 'web:KEY', file: '' }];
      const settings = { ...shop.settings, variables: { ...variables, names } };
      const messages = await createCluster({ shop: { ...shop, settings } }).up(generating('KEY'));
      expect(readWarnings(Object(messages.find(({ plan }) => plan)?.plan))).toContainEqual(
        expect.objectContaining({
          subject: 'web:KEY',
          fix: expect.stringContaining('env remove shop web:KEY'),
        }),
      );
    });
  });

  const protection = [{ site: '*', id: '1' }];
  const siteWith = (line: string) => ({ caddyfile: `# caddy v2\nhttps://shop.example.com {\n${line}\n}\n` });
  test.each([
    ['a public site', true, siteWith('reverse_proxy shop-web-1:8123')],
    ['a protected site', false, { protection }],
    ['a password from a label', false, siteWith('basic_auth {\nanna hash\n}')],
    [
      'an address list from a label',
      false,
      siteWith('@denied not client_ip 10.0.0.0/8\nrespond @denied 403'),
    ],
    ['an unreadable site', false, siteWith('basic_auth {')],
    ['a protection, but no domain', true, { protection, domains: [] }],
  ])('an app of 0.4.0 with %s may move to the host network: %s', async (_, expected, fields) => {
    const record = { ...shop, domains: ['shop.example.com'], ...fields };
    const cluster = createCluster({ shop: record });
    await cluster.up({ source: git });
    expect(cluster.fetched()?.settings?.settings.keeps_host_network ?? false).toBe(expected);
  });

  test('loads the release with the sites that the request and the record protect', async () => {
    const cluster = createCluster({ shop: { ...shop, protection: [{ site: 'old.example.com', id: '1' }] } });
    await cluster.up({ protect: ['https://New.example.com/admin/', 'old.example.com'] });
    expect(cluster.fetched()?.settings?.protectedSites).toEqual(['old.example.com', 'new.example.com/admin']);
  });

  test('lists the proxy labels that are neither applied nor replaced by a protection', async () => {
    const siteLabels = ['applied', 'open', 'private'].map((label) => {
      const site = `new.example.com/${label}`;
      return { domain: 'new.example.com', site, label, restricts: true, applied: label === 'applied' };
    });
    const cluster = createCluster({ shop }, { summary: { siteLabels } });
    const messages = await cluster.up({ protect: ['new.example.com/private'] });
    expect(messages.find((message) => message.plan)?.plan?.summary?.undecidedLabels).toEqual([
      { site: 'new.example.com/open', label: 'open' },
    ]);
  });

  test('rejects the protection of a host that the app does not serve', async () => {
    const request = { protect: ['typo.example.com'], planOnly: false };
    await expect(createCluster({ shop }).up(request)).rejects.toThrow('no site on the host typo.example.com');
  });

  test.each<[string, Partial<UpRequest>, object]>([
    ['the running commit without a source', {}, { node: 'n2', repo: git.repo, commit: RUNNING }],
    ['the newest commit of a git source', { source: git }, { repo: git.repo, branch: 'main', commit: '' }],
    ['the default branch if the source has none', { source: { ...git, branch: '' } }, { branch: 'trunk' }],
    ['the stored variables', {}, { settings: { settings: { variables } } }],
    [
      'changed variables',
      { variables: { files: [], set: [], unset: [], generate: ['KEY'] } },
      { settings: { settings: { variables: { version: 'v2' } } } },
    ],
    [
      'the running commit of an app to adopt',
      { app: BLOG, adopt: true },
      { node: 'n2', repo: blog.repo_url, commit: RUNNING, settings: { settings: { adopted: true } } },
    ],
  ])('deploys %s', async (_, request, fetch) => {
    const cluster = createCluster({ shop, [BLOG]: blog });
    await cluster.up(request);
    expect(cluster.fetched()).toMatchObject(fetch);
  });

  test.each<[Partial<UpRequest>, string]>([
    [{ app: 'wiki' }, 'There is no app wiki'],
    [{ app: 'My App', source: upload }, 'not a valid app name'],
    [{ app: 'sh-op', source: upload }, 'too similar to shop'],
    [{ app: BLOG, source: upload }, 'has no settings'],
    [{ source: upload, createOnly: true }, 'already exists'],
    [{ adopt: true }, 'already has settings'],
    [{ app: 'legacy', adopt: true }, 'running commit is unknown'],
    [{ app: 'preview', adopt: true }, 'it is a preview'],
    [{ source: { ...git, repo: 'ext::sh' } }, 'Invalid repository URL'],
    [{ source: { ...git, branch: '--all' } }, 'Invalid branch name'],
    [{ removeDomains: ['blog.example.com'] }, 'do not have the domain'],
    [{ master: 'n9' }, 'no such node'],
    [{ source: upload, acceptedUploadWarnings: ['<b>'] }, '12 hexadecimal digits'],
  ])('rejects %j before it locks the app', async (request, message) => {
    const legacy = { ...blog, branch: 'old', commit: undefined };
    const preview = { ...blog, branch: 'cart', trial: { of: BLOG, label: 'cart', hosts: {}, until: 0 } };
    const cluster = createCluster({ shop, [BLOG]: blog, legacy, preview });
    await expect(cluster.up(request)).rejects.toThrow(message);
    expect(cluster.locked).toEqual([]);
  });

  test('uses the record under the lock if it has changed since the request was resolved', async () => {
    const cluster = createCluster({ shop });
    const { acquire } = cluster.deps;
    cluster.deps.acquire = (...args) => {
      cluster.kv.write('app/shop', JSON.stringify({ ...shop, master: 'n1', commit: UPLOADED }));
      return acquire(...args);
    };
    await cluster.up({});
    expect(cluster.fetched()).toMatchObject({ node: 'n1', commit: UPLOADED });
  });

  test('lists the warnings that an earlier request has accepted separately from the others', async () => {
    const planOf = async (record: object) =>
      (await createCluster({ shop: record }).up({})).find((message) => message.plan)?.plan;
    const first = await planOf(shop);
    const noRoutes = expect.objectContaining({ reason: 'no-routes' });
    expect(first?.warningDetails).toContainEqual(noRoutes);
    const accepted = { plan: acceptWarnings(readWarnings(first)), upload: [] };
    const later = await planOf({ ...shop, accepted_warnings: accepted });
    expect(later?.warningDetails?.map(({ reason }) => reason)).toEqual(['domain-not-pointed']);
    expect(later?.acceptedWarnings).toContainEqual(noRoutes);
  });

  test.each([true, false])('with `planOnly: %s`, honors `listProblems` accordingly', async (planOnly) => {
    const cluster = createCluster({ shop });
    await Promise.allSettled([cluster.up({ source: upload, listProblems: true, planOnly })]);
    const inspection = cluster.steps.find(({ action }) => action.kind === 'inspect');
    expect(inspection && 'listsProblems' in inspection.action).toBe(planOnly);
  });

  test.each([true, false])('with `update: %s`, plans update.sh accordingly', async (update) => {
    const messages = await createCluster({ shop }).up({ update });
    const steps = messages.find((message) => message.plan)?.plan?.steps;
    expect(steps?.some(({ title }) => title === 'run update.sh')).toBe(update);
  });

  const stop = { by: 'anna', at: 1 };
  const awaitsUp = { ...stop, until_up: true };
  test.each<[string, object | undefined, Partial<UpRequest>, string[]]>([
    ['`noStart` leaves a new app stopped', undefined, { source: git, noStart: true }, ['stays-stopped']],
    ['`noStart` stops a running app', shop, { source: git, noStart: true }, ['app-stops']],
    [
      '`noStart` is not lost in a change of the replica',
      shop,
      { noSlave: true, noStart: true },
      ['app-stops'],
    ],
    [
      '`noStart` stops the rest of an app',
      { ...shop, ct: { web: 'w', db: 'd' }, stopped: { ...awaitsUp, services: ['web'] } },
      { source: git, noStart: true },
      ['app-stops'],
    ],
    ['the next source starts the app after `noStart`', { ...shop, stopped: awaitsUp }, { source: git }, []],
    ['a change of the settings does not start it', { ...shop, stopped: awaitsUp }, {}, ['stays-stopped']],
    ['a source does not end a `covey stop`', { ...shop, stopped: stop }, { source: git }, ['stays-stopped']],
  ])('%s', async (_, record, request, reasons) => {
    const messages = await createCluster(record ? { shop: record } : {}).up(request);
    const { steps = [], warningDetails = [] } = messages.find((message) => message.plan)?.plan ?? {};
    expect(warningDetails.flatMap(({ kind, reason }) => (kind === 'lifecycle' ? reason : []))).toEqual(
      reasons,
    );
    expect(steps.some(({ id }) => id?.startsWith('health@'))).toBe(reasons.length === 0);
  });

  test('adopts an app again after a rollback, and keeps its data in the volumes', async () => {
    const paths = [{ path: './data', use: 'data' }];
    const cluster = createCluster({
      [BLOG]: { ...blog, settings: { paths, adopted: true, data_only: true } },
    });
    await expect(cluster.up({ app: BLOG })).rejects.toThrow('has no settings');
    await cluster.up({ app: BLOG, adopt: true });
    expect(cluster.fetched()?.settings?.settings).toEqual({
      ...changeSettings(undefined, { paths }),
      own_proxy_network: true,
      whole_mounts: true,
      adopted: true,
      keeps_host_network: true,
      stores_configs: true,
      finds_data_files: true,
    });
  });

  test('returns the outcome of a repeated request that would now be invalid', async () => {
    const cluster = createCluster({ shop });
    const request = { requestId: 'first', planOnly: false, removeDomains: ['removed.example.com'] };
    expect(await cluster.up(request)).toMatchObject([{ outcome: { app: 'shop', deployId: 'first' } }]);
    expect(cluster.fetched()).toBeUndefined();
  });

  test('is refused with the upgrade path before any lock while a node is too old', async () => {
    const cluster = createCluster({}, { older: ['n2', 'n3'] });
    await expect(cluster.up({ source: upload })).rejects.toMatchObject({
      code: 'refused',
      message: expect.stringContaining('n2 runs 0.4.0, n3 runs 0.4.0'),
      hint: expect.stringContaining('Upgrade to 0.5.0 first'),
    });
    expect([cluster.locked, cluster.steps]).toEqual([[], []]);
  });

  test.each<[ClusterOptions, Record<string, object>]>([
    [{ down: ['n1'] }, {}],
    [{ unknown: ['n1'], down: ['n1'] }, {}],
    [{ older: ['n1'], down: ['n1'] }, { shop }],
  ])('works while another node is down (%j)', async (options, records) => {
    const cluster = createCluster(records, options);
    await cluster.up({ source: upload });
    expect(cluster.fetched()?.node).toBe('n2');
  });
});

describe('Deploy', () => {
  const preview = {
    repo: shop.repo_url,
    branch: 'cart',
    master: 'n3',
    trial: { of: 'shop', label: '', until: 0 },
  };

  test.each([
    ['covey://apps/wiki', 'covey-up'],
    [shop.repo_url, 'cart'],
  ])('does not create an app from %s (%s)', async (repo, branch) => {
    await expect(createCluster({ shop }).deploy({ repo, branch, master: 'n1' })).rejects.toThrow(
      'is not a git repository',
    );
  });

  test("gives a preview its original's settings with the other branch, without the variables", async () => {
    const cluster = createCluster({ shop });
    const messages = await cluster.deploy(preview);
    const { variables: _, ...settings } = shop.settings;
    expect(cluster.fetched()).toMatchObject({ repo: git.repo, branch: 'cart' });
    expect(cluster.fetched()?.settings?.settings).toEqual({
      ...settings,
      own_proxy_network: true,
      whole_mounts: true,
      finds_data_files: true,
      source: { kind: 'git', repo: git.repo, branch: 'cart' },
    });
    expect(messages).toContainEqual(
      expect.objectContaining({ warning: expect.stringContaining('PASSWORD') }),
    );
  });

  test("gives an operator's preview of a tenant's app to that tenant, so the policy applies", async () => {
    const cluster = createCluster({ shop: { ...shop, owner: 'agency' } });
    const limits = { repositories: [git.repo] };
    cluster.kv.write(`${USER_PREFIX}agency`, JSON.stringify({ role: 'tenant', limits }));
    await cluster.deploy(preview);
    expect(cluster.fetched()).toMatchObject({ settings: { owner: 'agency' }, bounds: limits });
  });

  describe("of a tenant's app without settings", () => {
    const limits = { repositories: [blog.repo_url] };
    const request = { ...preview, repo: blog.repo_url, trial: { ...preview.trial, of: BLOG } };
    const PREVIEW = identify(blog.repo_url, 'cart').name;
    const unowned = { ...blog, branch: 'cart', trial: { of: BLOG, label: 'cart', hosts: {}, until: 0 } };

    async function policyOwnerOf(records: Record<string, object>, deploy: Partial<DeployRequest>) {
      const cluster = createCluster({ [BLOG]: { ...blog, owner: 'agency' }, ...records });
      cluster.kv.write(`${USER_PREFIX}agency`, JSON.stringify({ role: 'tenant', limits }));
      await cluster.deploy(deploy);
      return cluster.steps.flatMap(({ action }) => (action.kind === 'inspect' ? [action.owned] : []))[0];
    }

    test("validates an operator's preview against the tenant policy", async () => {
      expect(await policyOwnerOf({}, request)).toMatchObject({ name: 'agency', limits, ran: false });
    });

    test('confines a preview that has no owner yet at its next deploy, even of the same commit', async () => {
      const redeploy = { repo: blog.repo_url, branch: 'cart', sameCommit: true };
      expect(await policyOwnerOf({ [PREVIEW]: unowned }, redeploy)).toMatchObject({
        name: 'agency',
        ran: false,
      });
    });

    test("does not give a tenant the preview of an earlier app that had their app's name", async () => {
      const earlier = { ...unowned, repo_url: 'https://git.example.com/earlier' };
      const records = { [identify(earlier.repo_url, 'cart').name]: earlier };
      expect(await policyOwnerOf(records, { repo: earlier.repo_url, branch: 'cart' })).toBeUndefined();
    });
  });

  describe('with an upload', () => {
    const uploaded = { ...shop, settings: changeSettings(shop.settings, { source: { upload: RUNNING } }) };
    const trial = { ...preview.trial, upload: UPLOADED, copyData: true };
    const request = { ...preview, trial };
    const NAME = identify(shop.repo_url, 'cart').name;
    const existing = {
      ...uploaded,
      branch: 'cart',
      trial: { of: 'shop', label: 'cart', hosts: {}, until: 0 },
    };

    test.each([
      ['an uploaded app', uploaded],
      ['an app from git', shop],
    ])("previews the original's upload for %s, without its variables", async (_, original) => {
      const cluster = createCluster({ shop: original });
      await cluster.deploy(request);
      expect(cluster.fetched()).toMatchObject({ repo: shop.repo_url, branch: 'covey-up', commit: UPLOADED });
      expect(cluster.fetched()?.settings?.settings.source).toEqual({ kind: 'upload', commit: UPLOADED });
      expect(cluster.fetched()?.settings?.settings.variables).toBeUndefined();
    });

    test('copies the data, unlocks the original and runs post_migrate.sh before the first start', async () => {
      const cluster = createCluster({ shop: uploaded }, { volumes: ['data'] });
      const steps = (await cluster.deploy(request)).flatMap(({ plan }) => plan?.steps ?? []);
      const expected = [
        'take a snapshot of each volume of shop',
        'send the snapshots to n3',
        'copy the volumes of shop',
        'release the lock on shop',
        'run post_migrate.sh',
        'start the containers',
      ];
      expect(steps.map(({ title = '' }) => title).filter((each) => expected.includes(each))).toEqual(
        expected,
      );
      expect(cluster.locked).toEqual([lockKey('shop'), lockKey(NAME)]);
    });

    test('updates an existing preview, which keeps its data and its own variables', async () => {
      const cluster = createCluster({ shop: uploaded, [NAME]: { ...existing, master: 'n3', slave: null } });
      const steps = (await cluster.deploy(request)).flatMap(({ plan }) => plan?.steps ?? []);
      expect(cluster.fetched()).toMatchObject({ commit: UPLOADED, settings: { settings: { variables } } });
      expect(steps.map(({ title }) => title)).not.toContain('run post_migrate.sh');
    });

    test('prefixes a host that the original does not have yet', async () => {
      const cluster = createCluster({ shop: uploaded });
      await cluster.deploy(request);
      expect(cluster.steps.findLast(({ action }) => action.kind === 'fetch')?.action).toMatchObject({
        hosts: { 'new.example.com': 'cart.new.example.com' },
      });
    });

    test.each<[string, Record<string, object>, object, string]>([
      [
        'an app without settings',
        { [BLOG]: blog },
        { repo: blog.repo_url, trial: { ...trial, of: BLOG } },
        'has no settings',
      ],
      [
        'the preview of a branch',
        { shop, [NAME]: { ...existing, settings: shop.settings } },
        {},
        'is the preview of a branch',
      ],
      ["the original's own name", { shop }, { branch: 'covey-up' }, 'is not another branch'],
    ])('rejects %s before it locks an app', async (_, records, fields, message) => {
      const cluster = createCluster(records);
      await expect(cluster.deploy({ ...request, ...fields })).rejects.toThrow(message);
      expect(cluster.locked).toEqual([]);
    });
  });

  test("rejects the preview of a branch of an upload, and of the original's own branch", async () => {
    const uploaded = { ...shop, settings: changeSettings(undefined, { source: upload }) };
    await expect(createCluster({ shop: uploaded }).deploy(preview)).rejects.toThrow('has no branches');
    await expect(createCluster({ shop }).deploy({ ...preview, branch: 'main' })).rejects.toThrow(
      'is not another branch',
    );
  });
});

describe('a new app with an external network', () => {
  const db = { ...blog, master: 'n3', slave: 'n2', outside: { networks: ['db_default'] } };
  const ofDb = { network: { name: 'db_default', on: ['n3'] } };
  const plannedNodes = (messages: Progress[]) =>
    messages
      .flatMap(({ plan }) => plan?.steps ?? [])
      .flatMap(({ title, node }) =>
        /^(start the containers|fetch the uploaded files from)/.test(title ?? '') ? [node] : [],
      );

  test.each([
    ["gets the nodes of the network's app", { db }, ofDb],
    ['gets nodes that have the network', {}, { network: { name: 'backend', on: ['n2', 'n3'] } }],
  ])('%s', async (_, records, options) => {
    const messages = await createCluster(records, options).up({ source: upload });
    expect(plannedNodes(messages).toSorted()).toEqual(['n2', 'n3']);
  });

  test("is refused on another node than the network's app", async () => {
    await expect(createCluster({ db }, ofDb).up({ source: upload, master: 'n1' })).rejects.toMatchObject({
      reason: 'provider-elsewhere',
      hint: expect.stringContaining('`--master n3`'),
    });
  });

  test('gets a warning if the requested slave is not that of the other app', async () => {
    const messages = await createCluster({ db }, ofDb).up({ source: upload, slave: 'n1' });
    expect(messages.flatMap(({ plan }) => plan?.warningDetails ?? [])).toContainEqual(
      expect.objectContaining({ reason: 'failover-separates', subject: 'db' }),
    );
  });
});

describe('Settings', () => {
  const settings = {
    ...changeSettings(withDefaultDomain(changeSettings(undefined, {}), 'shop.apps.example.com'), {
      source: upload,
      project: { path: 'deploy', files: ['a.yml'], profiles: ['full'] },
      addDomains: ['shop.example.com/api=api:3000'],
      unpublish: [5432],
    }),
    paths: [
      { path: './data', use: 'data' },
      { path: './db', use: 'data', inferred: true },
    ],
    image_volumes: [{ service: 'db', target: '/data' }],
    variables,
    adopted: true,
  };

  test.each([
    [[], ['shop.example.com/api=api:3000']],
    [['shop.apps.example.com'], ['shop.apps.example.com', 'shop.example.com/api=api:3000']],
  ])('describes all settings of an app that serves %j', async (domains, listed) => {
    const { deps } = createCluster({ shop: { ...shop, settings, domains } });
    const reply = await settingsHandler(deps)({ app: 'shop', withRoutes: false, compare: [] }, call);
    expect(reply.domains).toEqual(listed);
    expect(settingsOfReply(reply)).toEqual(settings);
  });

  test('does not let a viewer test a guess of a variable', async () => {
    const request = { app: 'shop', withRoutes: false, compare: [{ name: 'A', value: Buffer.from('guess') }] };
    const viewer = { signal, caller: { name: 'vera', role: 'viewer' } } as const;
    await expect(settingsHandler(createCluster({ shop }).deps)(request, viewer)).rejects.toMatchObject({
      code: 'denied',
    });
  });

  test('distinguishes an app without settings from a missing app', async () => {
    const handler = settingsHandler(createCluster({ [BLOG]: blog }).deps);
    expect(await handler({ app: BLOG, withRoutes: false, compare: [] }, call)).toEqual({
      app: BLOG,
      hasSettings: false,
    });
    await expect(handler({ app: 'shop', withRoutes: false, compare: [] }, call)).rejects.toMatchObject({
      code: 'not-found',
    });
  });
});

describe('the base domain', () => {
  test.each([
    [['*.apps.example.com'], 'shop.apps.example.com'],
    [['*.agency.example'], undefined],
  ])('gives the app of a tenant with the domains %j the host %s', async (domains, host) => {
    const { kv } = createCluster({});
    kv.write(BASE_DOMAIN_KEY, 'apps.example.com');
    const owner = { name: 'agency', limits: limitsSchema.parse({ domains }) };
    const records = { readable: [], unreadable: [] };
    expect(await defaultHostFor(kv, { app: 'shop', owner, records }, signal)).toBe(host);
  });
});

describe("the name of a tenant's new app", () => {
  const tenant = { name: 'agency', limits: limitsSchema.parse({}) };
  const agency: Caller = { name: 'agency', role: 'tenant', tenant };
  const leftovers = { n3: ['shop_data'] };
  const outside = { volumes: [], external: [], networks: [], folders: [] };

  test('is taken if any node has a volume or a snapshot with its prefix', async () => {
    const cluster = createCluster({}, { leftovers });
    await expect(cluster.up({ source: git }, agency)).rejects.toThrow('The app name shop is already taken.');
    expect(cluster.locked).toEqual([]);
  });

  test.each([
    { volumes: ['shop_data'] },
    { ct: { db: 'shop-db' } },
    { outside: { ...outside, networks: ['shop_back'] } },
    { outside: { ...outside, external: [{ name: 'shop_media', use: 'read' }] } },
  ])('is taken if another app has %j', async (fields) => {
    const cluster = createCluster({ [BLOG]: { ...blog, ...fields } });
    cluster.kv.write('covey/left/shop', 'agency');
    await expect(cluster.up({ source: git }, agency)).rejects.toThrow('The app name shop is already taken.');
  });

  test("may have the snapshots of the tenant's own destroyed app", async () => {
    const cluster = createCluster({}, { leftovers });
    cluster.kv.write('covey/left/shop', 'agency');
    await cluster.up({ source: git }, agency);
    expect(cluster.fetched()).toMatchObject({ settings: { owner: 'agency' } });
  });

  test.each([false, true])(
    'is checked on the nodes again only after a wait for the lock (%s)',
    async (waits) => {
      const names: string[] = [];
      const cluster = createCluster({}, { leftovers: { n3: names } });
      const { acquire } = cluster.deps;
      cluster.deps.acquire = (key, holder, options) => {
        names.push('shop_data');
        if (waits) options.onWaiting?.(undefined);
        return acquire(key, holder, options);
      };
      const [result] = await Promise.allSettled([cluster.up({ source: git }, agency)]);
      expect(result).toMatchObject(waits ? { reason: { code: 'conflict' } } : { status: 'fulfilled' });
    },
  );

  test('is not reserved by a plan, and is not checked on a node that is down', async () => {
    const cluster = createCluster({}, { leftovers, down: ['n3'] });
    await cluster.up({ source: git }, agency);
    expect(cluster.kv.entries.has('covey/left/shop')).toBe(false);
  });

  test('is reserved before the first deploy runs, because a failed one leaves snapshots', async () => {
    const cluster = createCluster({});
    await expect(cluster.up({ source: git, planOnly: false }, agency)).rejects.toThrow('build failed');
    expect(cluster.kv.entries.get('covey/left/shop')?.value).toBe('agency');
  });
});

describe('Up with an import', () => {
  const id = `sha256:${'c'.repeat(64)}`;
  const imported = { source: 'root@old:/srv/shop', rehearsal: false, images: { web: id } };
  const importing = { ...shop, stopped: { by: 'anna', at: 1 }, importing: { source: imported.source } };

  test.each([
    ['creates', {}],
    ['resumes', { shop: importing }],
  ])('%s the app with the sent images, and does not start it', async (_, records) => {
    const cluster = createCluster(records);
    const request = { source: { ...upload, upload: RUNNING }, import: imported };
    const plan = (await cluster.up(request)).find((message) => message.plan)?.plan;
    const titles = plan?.steps?.map(({ title }) => title);
    expect(titles).toContain('create the containers without starting them');
    expect(titles).not.toContain('start the containers');

    await expect(cluster.up({ ...request, planOnly: false })).rejects.toThrow('The build failed.');
    expect(cluster.steps.find(({ action }) => action.kind === 'image-volumes')?.action).toMatchObject({
      imported: { web: importedImageName('shop', '', id) },
    });
  });

  test.each<[object, Partial<UpRequest>, string]>([
    [shop, { import: imported }, 'that app already exists'],
    [importing, { import: { ...imported, source: 'root@other:/srv' } }, 'already being imported'],
    [importing, { import: { ...imported, images: { web: 'covey-kept/blog:1' } } }, 'not a valid image ID'],
    [importing, { import: { ...imported, source: '' } }, 'printable characters'],
    [importing, { import: imported, update: true }, 'do not apply to an import'],
    [importing, { import: imported, master: 'n3', slave: 'n2' }, 'Cannot move shop'],
    [importing, {}, 'Cannot deploy shop'],
  ])('rejects request %# before it fetches anything', async (record, request, message) => {
    const cluster = createCluster({ shop: record });
    await expect(cluster.up({ source: upload, ...request })).rejects.toThrow(message);
    expect(cluster.fetched()).toBeUndefined();
  });
});
