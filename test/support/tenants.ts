import type { People } from '../../src/access/recognise.ts';
import { readPeople, recognise, type Shown } from '../../src/access/recognise.ts';
import type { Call } from '../../src/access/rules.ts';
import { guard } from '../../src/handlers/access/guard.ts';
import type { CallContext, Handlers } from '../../src/rpc/handler.ts';
import { clusterMethods } from '../../src/rpc/proto.ts';
import { memoryOf } from './memory.ts';
import { plainKv } from './plain-kv.ts';

const record = (name: string, owner: string | undefined, more: object = {}) => ({
  repo_url: `https://git.example.com/${owner ?? 'staff'}/${name}`,
  branch: 'master',
  owner,
  master: 'n1',
  slave: 'n2',
  ...more,
});

/** One app of the tenant "agency", and apps of others. */
export const own = 'shop_master.11111';
export const foreign = ['bank_master.22222', 'blog_qualif.33333'] as const;
export const records = {
  [own]: record('shop', 'agency', {
    volumes: ['shopmaster11111_data', 'shared'],
    takes: { cpus: 1.5, memory: 1024 },
  }),
  [foreign[0]]: record('bank', 'rival', { volumes: ['bankmaster22222_data', 'shared'] }),
  [foreign[1]]: record('blog', undefined, { volumes: ['vault'] }),
};

/** What no message for the tenant may have in it. */
export const secrets = [
  ...foreign,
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

const people = readPeople({
  users: {
    ...Object.fromEntries(['viewer', 'monitor', 'operator'].map((role) => [role, JSON.stringify({ role })])),
    agency: JSON.stringify({ role: 'tenant', limits }),
    blocked: '{"role": "admin", "blocked": true}',
  },
  tokens: {},
});

/**
 * Service Cluster behind its guard: `called` has what got to the handlers.
 * @param more further apps of the tenant
 * @param keys further ones in Consul
 */
export function guarded(
  answers: Partial<Record<Call, unknown>> = {},
  { more = 0, keys = {} }: { more?: number; keys?: Record<string, string> } = {},
) {
  const called: { name: string; request: unknown }[] = [];
  const handlers = Object.fromEntries(
    Object.entries(clusterMethods).map(([name, { requestStream, responseStream }]) => {
      const answer = answers[name as Call];
      const reply = (request: unknown) => {
        called.push({ name, request });
        if (answer instanceof Error) throw answer;
      };
      async function* stream(request: unknown) {
        if (requestStream) for await (const each of request as AsyncIterable<unknown>) reply(each);
        else reply(request);
        yield* (answer ?? []) as unknown[];
      }
      const once = async (request: unknown) => {
        reply(request);
        return answer ?? {};
      };
      return [name, responseStream ? stream : once];
    }),
  );
  const members = ['n1', 'n2'].map((name, index) => ({
    name,
    address: `10.9.8.${index + 1}`,
    state: 'alive' as const,
    server: true,
  }));
  const others = Array.from({ length: more }, (_, at) => [
    `more${at}_m.aaaaa`,
    record(`more${at}`, 'agency'),
  ]);
  const all = { ...records, ...Object.fromEntries(others) };
  const texts = Object.entries(all).map(([name, value]) => [name, JSON.stringify(value)] as const);
  const memory = memoryOf({ records: Object.fromEntries(texts), members });
  const kv = plainKv();
  for (const [name, value] of texts) kv.write(`app/${name}`, value);
  for (const [key, value] of Object.entries(keys)) kv.write(key, value);
  const cluster = guard(handlers as unknown as Handlers['Cluster'], { kv, memory, methods: clusterMethods });
  return { called, cluster };
}

/** All that somebody gets who shows this and calls a method. */
export async function callBy(
  shown: Shown | string,
  { cluster }: Pick<ReturnType<typeof guarded>, 'cluster'>,
  name: string,
  request: unknown,
  known: People = people,
): Promise<unknown[]> {
  const certificate = typeof shown === 'string' && { certificate: { name: shown, role: 'operator' } };
  const caller = recognise(known, certificate || (shown as Shown), Date.now());
  const call: CallContext = { signal: new AbortController().signal, caller };
  const method = clusterMethods[name as Call];
  const handler = cluster[name as Call] as (request: unknown, call: CallContext) => unknown;
  if (!method.responseStream) return [await handler(request, call)];
  async function* all() {
    yield request;
  }
  const messages = handler(method.requestStream ? all() : request, call) as AsyncIterable<unknown>;
  return await Array.fromAsync(messages);
}
