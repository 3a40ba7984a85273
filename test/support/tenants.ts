import {
  type AccessData,
  authenticateCaller,
  type CallerCredentials,
  parseAccessData,
} from '../../src/access/authenticate.ts';
import type { ClusterCallName } from '../../src/access/rules.ts';
import { guardClusterHandlers } from '../../src/handlers/access/guard.ts';
import type { CallContext, RpcHandlers } from '../../src/rpc/handler.ts';
import { clusterMethods } from '../../src/rpc/proto.ts';
import { ACCESS_RULES } from './access-rules.ts';
import { fakeKv } from './fake-kv.ts';
import { fakeMemory } from './memory.ts';

const record = (name: string, owner: string | undefined, overrides: object = {}) => ({
  repo_url: `https://git.example.com/${owner ?? 'staff'}/${name}`,
  branch: 'master',
  owner,
  master: 'n1',
  slave: 'n2',
  ...overrides,
});

/** The only app of the tenant "agency". */
export const ownApp = 'shop_master.11111';
/** The apps of another tenant and of the staff. */
export const foreignApps = ['bank_master.22222', 'blog_qualif.33333'] as const;
export const records = {
  [ownApp]: record('shop', 'agency', {
    volumes: ['shopmaster11111_data', 'shared'],
    takes: { cpus: 1.5, memory: 1024 },
  }),
  [foreignApps[0]]: record('bank', 'rival', { volumes: ['bankmaster22222_data', 'shared'] }),
  [foreignApps[1]]: record('blog', undefined, { volumes: ['vault'] }),
};

/** Strings that no message for the tenant may contain. */
export const hiddenFromTenant = [
  ...foreignApps,
  ...['bankmaster22222', 'blogqualif33333', 'vault'],
  ...['https://git.example.com/rival/bank', 'https://git.example.com/staff/blog'],
  ...['10.9.8.1', '10.9.8.2'],
];

export const limits = {
  repositories: ['git.example.com/agency/*'],
  domains: ['*.agency.example'],
  nodes: ['n1', 'n2'],
  apps: 2,
};

const defaultAccess = parseAccessData({
  users: {
    ...Object.fromEntries(['viewer', 'monitor', 'operator'].map((role) => [role, JSON.stringify({ role })])),
    agency: JSON.stringify({ role: 'tenant', limits }),
    blocked: '{"role": "admin", "blocked": true}',
  },
  tokens: {},
});

/**
 * Returns a fake Cluster service behind the real access guard. `called` records the requests that
 * reached the handlers.
 * @param more the number of additional apps of the tenant
 * @param keys additional keys in Consul
 */
export function guardedCluster(
  responses: Partial<Record<ClusterCallName, unknown>> = {},
  { more = 0, keys = {} }: { more?: number; keys?: Record<string, string> } = {},
) {
  const called: { name: string; request: unknown }[] = [];
  const handlers = Object.fromEntries(
    Object.entries(clusterMethods).map(([name, { requestStream, responseStream }]) => {
      const response = responses[name as ClusterCallName];
      const reply = (request: unknown) => {
        called.push({ name, request });
        if (response instanceof Error) throw response;
      };
      async function* stream(request: unknown) {
        if (requestStream) for await (const each of request as AsyncIterable<unknown>) reply(each);
        else reply(request);
        yield* (response ?? []) as unknown[];
      }
      const unary = async (request: unknown) => {
        reply(request);
        return response ?? {};
      };
      return [name, responseStream ? stream : unary];
    }),
  );
  const members = ['n1', 'n2'].map((name, index) => ({
    name,
    address: `10.9.8.${index + 1}`,
    state: 'alive' as const,
    server: true,
  }));
  const extraApps = Array.from({ length: more }, (_, at) => [
    `more${at}_m.aaaaa`,
    record(`more${at}`, 'agency'),
  ]);
  const allRecords = { ...records, ...Object.fromEntries(extraApps) };
  const texts = Object.entries(allRecords).map(([name, value]) => [name, JSON.stringify(value)] as const);
  const memory = fakeMemory({ records: Object.fromEntries(texts), members });
  const kv = fakeKv();
  for (const [name, value] of texts) kv.write(`app/${name}`, value);
  for (const [key, value] of Object.entries(keys)) kv.write(key, value);
  const cluster = guardClusterHandlers(handlers as unknown as RpcHandlers['Cluster'], {
    kv,
    memory,
    rules: ACCESS_RULES,
    methods: clusterMethods,
  });
  return { called, cluster };
}

/**
 * Calls a method with these credentials, or as the named user, and returns all response messages.
 */
export async function callAs(
  credentials: CallerCredentials | string,
  { cluster }: Pick<ReturnType<typeof guardedCluster>, 'cluster'>,
  name: string,
  request: unknown,
  access: AccessData = defaultAccess,
): Promise<unknown[]> {
  const certificate = typeof credentials === 'string' && {
    certificate: { name: credentials, role: 'operator' },
  };
  const caller = authenticateCaller(access, certificate || (credentials as CallerCredentials), Date.now());
  const call: CallContext = { signal: new AbortController().signal, caller };
  const method = clusterMethods[name as ClusterCallName];
  const handler = cluster[name as ClusterCallName] as (request: unknown, call: CallContext) => unknown;
  if (!method.responseStream) return [await handler(request, call)];
  async function* requests() {
    yield request;
  }
  const messages = handler(method.requestStream ? requests() : request, call) as AsyncIterable<unknown>;
  return await Array.fromAsync(messages);
}
