import type { Progress } from '../../src/generated/covey/v1/Progress.ts';
import { CoveyError } from '../../src/lib/errors.ts';
import { createUiOperations } from '../../src/ui/operations.ts';
import type { UiSession } from '../../src/ui/session.ts';
import { createTerminals } from '../../src/ui/terminals.ts';
import { planDrainOperation } from '../../src/workflows/drain.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const GIB = 1024 ** 3;

const dateOf = (at: number) =>
  new Date(at).toISOString().replace(/(\d\d):(\d\d):(\d\d)\.(\d+)Z/, '$1$2$3.$4000');

/**
 * Returns a fake three-node cluster that responds to all calls of the web UI. A test can change the
 * responses through `responses`. An async generator responds with a stream.
 * @param extra the numbers of additional nodes and apps
 */
export function fakeCluster(extra: { nodes?: number; apps?: number } = {}) {
  const now = Date.now();
  const numbered = (count = 0) => Array.from({ length: count }, (_, at) => at + 4);
  const names = ['node1', 'node2', 'node3', ...numbered(extra.nodes).map((at) => `node${at}`)];
  const nodeAt = (at: number) => names[at % names.length] ?? '';
  const app = (name: string, branch: string, master: string, slave: string, overrides: object = {}) => ({
    name: `${name}_${branch}.${name.length}1111`,
    repo: `https://git.example.com/${name}.git`,
    branch,
    master,
    slave,
    deployId: `deploy-${name}`,
    deployDate: dateOf(now - 26 * HOUR_MS),
    urls: [`https://${name}.example.com`],
    volumes: [`${name}_data`],
    maintenance: false,
    error: '',
    generation: 1,
    balanced: [],
    unreplicated: [],
    services: [],
    owner: '',
    cpus: 0,
    memoryBytes: 0,
    quorum: [],
    even: false,
    state: 'live',
    source: '',
    importing: '',
    protections: [],
    links: [],
    linkedFrom: [],
    formerNames: [],
    allowedNodes: [],
    ...overrides,
  });
  const apps = [
    app('shop', 'main', 'node1', 'node2', {
      urls: ['https://shop.example.com', 'https://www.shop.example.com'],
    }),
    app('blog', 'main', 'node1', 'node3'),
    app('wiki', 'main', 'node2', 'node1', { maintenance: true }),
    app('mail', 'stable', 'node2', ''),
    app('search', 'main', 'node3', 'node2', { owner: 'agency' }),
    ...numbered(extra.apps).map((at) =>
      app(`site${at}`, 'main', nodeAt(at), nodeAt(at + 1), { owner: at % 3 ? `customer${at % 40}` : '' }),
    ),
  ];
  const load = (usage: number) => ({
    load: 4 * usage,
    cpus: 4,
    memoryBytes: 16 * GIB,
    memoryAvailableBytes: 16 * GIB * (1 - usage),
    storeBytes: 500 * GIB,
    storeFreeBytes: 500 * GIB * (1 - usage / 2),
  });
  const nodes = names.map((name, at) => ({
    name,
    address: `192.0.2.${at + 1}`,
    state: 'alive',
    version: '1.0.0',
    silent: false,
    masters: apps.filter(({ master }) => master === name).length,
    slaves: 1,
    servicesOf: 0,
    load: load(0.2 + (at % 3) / 4),
  }));
  const containers = (node: string) =>
    apps
      .filter(({ master }) => master === node)
      .flatMap(({ name }) =>
        ['web', 'db'].map((service) => ({
          app: name,
          service,
          name: `${name}-${service}-1`,
          state: 'running',
          restarts: 0,
          health: service === 'web' ? 'healthy' : '',
          down: false,
          oneOff: false,
        })),
      );
  const wave = (height: number, shift = 0) =>
    Array.from({ length: 144 }, (_, at) =>
      at < 20 ? -1 : Math.round(height * (1.2 + Math.sin((at + shift) / 18) + Math.sin(at * 7) / 6)),
    );
  const history = apps.flatMap(({ name, master }, at) =>
    ['deploy', 'snapshot', 'move'].map((operation, step) => ({
      app: name,
      operation,
      id: `${name}-${step}`,
      by: at % 2 ? 'alice' : 'bob',
      coordinator: 'node1',
      action: '',
      changes: [],

      begun: now - (at * 9 + step * 3 + 1) * HOUR_MS,
      ended: now - (at * 9 + step * 3 + 1) * HOUR_MS + 42_000,
      outcome: at === 3 && step === 0 ? 'failed' : 'done',
      errorCode: at === 3 && step === 0 ? 'failed' : '',
      errorMessage: at === 3 && step === 0 ? 'The healthcheck of web fails since 60 s' : '',

      fromMaster: operation === 'move' ? 'node3' : master,
      toMaster: master,
      commit: `c0ffee${at}${step}00000`,
      gitCommit: `c0ffee${at}${step}00000`,
    })),
  );
  const release = (name: string, at: number) => ({
    deployId: `${name}-r${at}`,
    deployedAt: now - (26 + at * 50) * HOUR_MS,
    commit: `c0ffee${at}1234567890`,

    master: 'node1',
    endedAt: at === 0 ? 0 : now - (26 + (at - 1) * 50) * HOUR_MS,
    snapshots: [],
    missing: [],
    snapshotsFrom: [],
    hasImages: true,
    imagesFrom: '',
    movedTo: '',
  });
  const responses: Record<string, (request: Record<string, string>, signal?: AbortSignal) => object> = {
    WhoAmI: () => ({ name: 'alice', role: 'admin', limits: null }),
    Apps: () => ({ apps }),
    Nodes: () => ({ nodes, checksProxyLabels: true, checksAddresses: true }),
    Status: () => ({
      nodes: nodes.map(({ name }) => ({
        name,
        reachable: true,
        containers: containers(name),
        quarantines: [],
        findings: [],
        volumes: apps
          .filter(({ master }) => master === name)
          .map((each) => ({
            volume: each.volumes[0],
            app: each.name,
            replicatedTo: each.slave,
            replicatedAt: now - 5 * MINUTE_MS,
          })),
      })),
      problems: [],
      kinds: [],
      notices: [],
      times: [],
      details: [],
      proofs: [],
      failoverTests: [],
      backedUpAt: Object.fromEntries(
        apps.slice(0, 4).map(({ name }, at) => [name, now - (2 + at) * HOUR_MS]),
      ),
      risks: apps.map(({ name, master, slave }, at) => ({
        app: name,
        master,
        slave,
        restartOn: slave,
        failover: slave ? 'automatic' : 'none',
        reason: slave ? '' : 'it has no replica',
        atRiskSeconds: slave ? 12 + ((at * 17) % 40) : -1,
        capacity: slave && 'ok',
        unreplicated: [],
      })),
    }),
    Loads: () => ({
      since: Math.floor(now / 600_000) * 600_000,
      intervalMs: 600_000,
      nodes: nodes.map(({ name }, at) => ({
        name,
        cpu: wave(30, at * 20),
        memory: wave(20, at * 9),
        store: wave(15, 60),
        networkKb: wave(900, at * 7),
      })),
    }),
    Traffic: ({ app: name }) => ({
      since: Math.floor(now / 600_000) * 600_000,
      intervalMs: 600_000,
      sites: (apps.find((each) => each.name === name)?.urls ?? []).map((url, at) => ({
        host: url.replace('https://', ''),
        requests: wave(9_000 / (1 + at * 5)).with(-1, 900),
        errors: wave(2, 40).map((each) => (each > 3 ? each : Math.min(0, each))),
        slowMs: wave(120, 30),
      })),
      services: ['db', 'web'].map((service, at) => ({
        node: 'node1',
        service,
        at: Date.now(),
        cpuMs: (Date.now() - now) * (0.05 + at / 5),
        memoryBytes: (180 + at * 300) * 1024 ** 2,
      })),
      problems: [],
      past: [{ node: 'node1', cpu: wave(60, 11), memoryMb: wave(500, 50), lagS: wave(40, 3) }],
      certificates: [{ host: 'shop.example.com', issuer: 'an authority', until: now + 40 * 86_400_000 }],
    }),
    History: ({ app: name }) => ({
      operations: history.filter((each) => !name || each.app === name).toSorted((a, b) => a.ended - b.ended),
      problems: [],
    }),
    App: ({ app: name }) => {
      const found = apps.find((each) => each.name === name);
      if (!found) throw new Error('no such app');
      return {
        app: found,
        problems: [],
        details: [],
        outdated: [],
        releasesKnown: true,
        lock: null,
        containers: containers(found.master)
          .filter((each) => each.app === name)
          .map((each) => ({ ...each, node: found.master })),
        volumes: found.volumes.map((volume) => ({
          volume,
          slave: found.slave,
          lagMs: 5 * MINUTE_MS,
          lastSnapshotAt: now - 5 * MINUTE_MS,
          error: '',
        })),
        releases: [2, 1, 0].map((at) => release(found.name, at)),
      };
    },
    Releases: () => ({
      problem: '',
      releases: apps.flatMap(({ name }) => [2, 1, 0].map((at) => ({ app: name, ...release(name, at) }))),
    }),
    ReleaseChanges: ({ app: name }) => ({
      releases: [
        {
          deployId: `${name}-r0`,
          subject: 'Add gift cards',
          previousCommit: 'c0ffee11234567890',
          settings: [{ kind: 'variable', name: 'GIFT_KEY', change: 'added', before: '', after: '' }],
        },
      ],
      patch: 'diff --git a/cart.html b/cart.html\n@@ -1 +1 @@\n-<h1>Cart</h1>\n+<h1>Gift cards</h1>\n',
    }),
    Snapshots: ({ app: name }) => ({
      problems: [],
      snapshots: [30, 20, 10, 1].map((hours) => ({
        node: apps.find((each) => each.name === name)?.master,
        volume: 'shop_data',
        kind: 'plain',
        name: `shop_data@${hours}`,
        at: now - hours * HOUR_MS,
      })),
    }),
    Describe: () => ({ apps: [], unreadable: [] }),
    Plan: (request) => ({ plan: planOf(request), warnings: [] }),
    Users: () => ({ users: [{ name: 'alice', role: 'admin', blocked: false, apps: [], error: '' }] }),
    Tokens: () => ({ tokens: [] }),
  };
  return { responses, apps, nodes, history };
}

/** Returns the same steps for any requested operation. */
function planOf(request: Record<string, unknown>) {
  const [[operation, options] = ['deploy', {}]] = Object.entries(request);
  const steps = ['fetch', 'build', 'let requests wait', 'stop', 'start', 'write the record'];
  return {
    operation,
    app: String((options as { app?: string }).app ?? 'shop_main.41111'),
    warnings: [],
    from: '',
    steps: steps.map((title, at) => ({ id: `${at}`, node: at < 2 ? 'node2' : 'node1', title })),
  };
}

/** Returns a `UiSession` for a fake cluster. `run` performs its operations. */
export function fakeUiSession(
  { responses }: ReturnType<typeof fakeCluster>,
  run: (method: string, request: object, signal: AbortSignal) => AsyncIterable<Progress>,
  follow: (request: { id: string }, signal: AbortSignal) => AsyncIterable<Progress> = () => {
    throw new CoveyError('not-found', 'The steps are not known here.');
  },
): UiSession {
  return {
    call: async function* (method, request, signal) {
      if (method === 'Watch')
        return await new Promise((resolve) => signal.addEventListener('abort', resolve));
      if (method === 'Steps') return yield* follow(request as { id: string }, signal);
      if (method === 'Files' && 'release' in request)
        return yield* releaseFiles(String(Object(request).path));
      if (method === 'Logs' && !responses.Logs) {
        for (const line of ['ready', 'GET /cart 200', 'GET /cart/pay 200'])
          yield { service: 'web', stream: 'STDOUT', time: new Date().toISOString(), line };
        if (!('follow' in request)) return;
        return await new Promise((resolve) => signal.addEventListener('abort', resolve));
      }
      if (method === 'Plan' && 'drain' in request) {
        const ask = async <Reply>(name: string) => responses[name]?.({}) as Reply;
        const { plan } = await planDrainOperation({ call: ask }, Object(request.drain), signal);
        return yield { plan, warnings: [] };
      }
      const respond = responses[method];
      if (!respond) throw new Error(`The fake cluster has no response for ${method}.`);
      const response = await respond(request as Record<string, string>, signal);
      if (Symbol.asyncIterator in response) yield* response as AsyncIterable<object>;
      else yield response;
    },
    // The fake operations yield only the fields that the web UI reads.
    operations: createUiOperations(run as Parameters<typeof createUiOperations>[0]),
    connection: () => Promise.reject(new CoveyError('unavailable', 'The fake cluster accepts no uploads.')),
    terminals: createTerminals(() => {
      throw new CoveyError('unavailable', 'There is no shell here.');
    }),
  };
}

function* releaseFiles(path: string): Generator<object> {
  const files: Record<string, string> = {
    'compose.yml': 'services:\n  web:\n    image: nginx:1\n',
    'covey.compose.yml': '{ "services": { "web": { "image": "covey-kept/shop:0ff1ce" } } }\n',
  };
  if (path !== '') return yield { data: Buffer.from(files[path] ?? '') };
  for (const name of Object.keys(files)) yield { entry: { name, kind: 'FILE', size: 1, modifiedAt: 1 } };
}

/** Yields the progress of a fake operation. Each step finishes when `next` resolves. */
export async function* fakeOperation(
  method: string,
  request: object,
  next: (title: string) => Promise<unknown>,
): AsyncGenerator<Progress> {
  const plan = planOf({ [method.toLowerCase()]: request });
  yield { plan };
  for (const { id, node, title } of plan.steps) {
    yield { step: { id, node, title, state: 'RUNNING', detail: `${title}…` } };
    await next(title);
    yield { step: { id, node, title, state: 'DONE' } };
  }
  yield { outcome: { app: plan.app, deployId: 'deploy-new' } };
}
