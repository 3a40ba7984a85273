import { z } from 'zod';
import { formatOperations, type PastOperation } from '../../app/history.ts';
import { AUDIT_KEY } from '../../app/keys.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { type AppCall, recordAppCall, toLightEntry } from '../../engine/operations/call-history.ts';
import { updateHistory } from '../../engine/operations/log.ts';
import { MINUTE_MS } from '../../lib/durations.ts';
import { redactText } from '../../lib/redact.ts';
import type { CallContext, Caller, RpcHandlers } from '../../rpc/handler.ts';

/** The log has the newest entries that fit into this size, which is about 500. Older ones move to its pages. */
const MAX_AUDIT_BYTES = 128 * 1024;
const MAX_SUMMARY_CHARACTERS = 200;

type Handlers = RpcHandlers['Cluster'];

/** The name of the CLI command that makes a change, followed by the objects that it changes. */
type Description = readonly [command: string, ...objects: (string | false | undefined)[]];

/**
 * The calls that change the cluster outside of an operation. A description names objects, and never
 * contains a value that could be secret. It is false if the request changes nothing.
 */
const AUDITED_CALLS: {
  [Name in keyof Handlers]?: (request: Parameters<Handlers[Name]>[0]) => Description | false;
} = {
  SetUser: ({ user }) => ['user set', user?.name, user?.role, user?.blocked && 'blocked'],
  RemoveUser: ({ name }) => ['user remove', name],
  BindUser: ({ name }) => ['user bind', name],
  MakeToken: ({ user, deployApp }) => ['token add', user, deployApp && `deploys ${deployApp}`],
  RemoveToken: ({ id }) => ['token remove', id],
  SetConfig: ({ set, unset, block }) => [
    Object.keys(set).length > 0 ? 'config set' : block.length > 0 ? 'block' : 'config unset',
    ...Object.keys(set),
    ...unset,
    ...block,
  ],
  BaseDomain: ({ set, remove }) =>
    (set !== '' || remove) && [remove ? 'config unset' : 'config set', 'baseDomain'],
  SetDns: ({ remove, zone, addNames, removeNames }) => [
    remove ? 'dns remove' : 'dns set',
    zone,
    ...addNames,
    ...removeNames,
  ],
  SetFloatingIp: ({ remove, addresses }) => [remove ? 'floating-ip remove' : 'floating-ip set', ...addresses],
  SetBackupStore: ({ url }) => [url === 'off' ? 'backup-store off' : 'backup-store set'],
  DeleteSnapshots: ({ app, volumes, snapshots, planOnly }) =>
    !planOnly && ['snapshot remove', app, ...volumes, ...snapshots],
  RestoreCluster: ({ planOnly }) => !planOnly && ['restore consul'],
  SettleRecords: ({ apps, accept }) => [accept ? 'records accept' : 'records restore', ...apps],
  Cordon: ({ node, cordon }) => [cordon === 'none' ? 'uncordon' : 'cordon', node],
  Leave: ({ node }) => ['leave', node],
  RemoveNode: ({ node }) => ['remove', node],
  SetSecret: ({ app, repo, name }) => ['secret set', app || repo, name],
  RemoveSecret: ({ app, repo, name }) => ['secret remove', app || repo, name],
  RotateSecrets: () => ['secret rotate'],
  Config: ({ reveal }) => reveal && ['read secrets', 'settings'],
  BackupStore: ({ reveal }) => reveal && ['read secrets', 'backup store'],
  Reveal: ({ app }) => ['read secrets', app],
  Follow: ({ app, off, notBetween, trials, report, webhook }) => [
    off ? 'follow off' : 'follow on',
    app,
    notBetween && `not between ${notBetween}`,
    trials && `previews ${trials}`,
    report && (report === 'none' ? 'no reports' : 'reports'),
    webhook && 'webhook',
  ],
  ScheduleFailoverTest: ({ app, every }) => ['failover test', app, `every ${every}`],
};

type UnaryHandler = (request: never, call: CallContext) => Promise<unknown>;

type AuditDeps = Pick<ClusterContext, 'kv' | 'node' | 'logger'>;

/** Makes the handlers record each successful change. A failure to record one is only logged. */
export function withAuditLog(handlers: Handlers, deps: AuditDeps): Handlers {
  const audited = Object.entries(AUDITED_CALLS).map(([name, describe]): [string, UnaryHandler] => [
    name,
    async (request, call) => {
      const begun = Date.now();
      const reply = await (handlers[name as keyof Handlers] as UnaryHandler)(request, call);
      const description = describe(request);
      if (!description) return reply;
      const [operation, ...objects] = description;
      const summary = redactText(objects.filter(Boolean).join(', ')).slice(0, MAX_SUMMARY_CHARACTERS);
      const entry = { operation, summary, begun, by: call.caller.name };
      const app = APP_CALLS.includes(name) ? appOf(request) : '';
      if (app && (await recordAppCall(deps, { ...entry, app }))) return reply;
      // A tenant must not be able to push other users' entries out of the log.
      if (call.caller.role !== 'tenant') await recordClusterCall(deps, entry);
      return reply;
    },
  ]);
  return { ...handlers, ...Object.fromEntries(audited) };
}

/** These calls are in the history of their app, if it exists. */
const APP_CALLS: readonly string[] = [
  'SetSecret',
  'RemoveSecret',
  'Follow',
  'ScheduleFailoverTest',
  'Reveal',
] satisfies (keyof Handlers)[];

const namesApp = z.union([
  z.object({ app: z.string().max(200) }),
  z.object({ start: z.object({ app: z.string().max(200) }) }).transform(({ start }) => start),
]);

const appOf = (request: unknown): string => namesApp.safeParse(request).data?.app ?? '';

async function recordClusterCall({ kv, node, logger }: AuditDeps, call: Omit<AppCall, 'app'>): Promise<void> {
  const entry = toLightEntry(call, node);
  await updateHistory({ kv, logger, app: '', key: AUDIT_KEY }, (entries) => withinLimit([...entries, entry]));
}

/** Each node records a user's refused call once in this time, and at most 20 different ones. */
const REFUSAL_PERIOD_MS = 10 * MINUTE_MS;
const MAX_REFUSALS_PER_PERIOD = 20;

/** Returns a function that records a call which the access rules have refused. It never rejects. */
export function createRefusalLog(deps: AuditDeps) {
  let period = { start: 0, calls: new Map<string, Set<string>>() };
  return async (name: string, request: unknown, caller: Caller, error: unknown): Promise<void> => {
    const begun = Date.now();
    if (begun - period.start > REFUSAL_PERIOD_MS) period = { start: begun, calls: new Map() };
    const app = appOf(request);
    const recorded = period.calls.getOrInsert(caller.user ?? caller.name, new Set());
    if (recorded.has(`${name} ${app}`) || recorded.size >= MAX_REFUSALS_PER_PERIOD) return;
    recorded.add(`${name} ${app}`);
    const entry = { operation: `refused ${name}`, by: caller.name, begun, error };
    // The owner of an app reads its history, and must not learn the names of other tenants.
    const owner = caller.role === 'tenant' ? (caller.tenant?.name ?? caller.name) : undefined;
    if (!app || !(await recordAppCall(deps, { ...entry, app, owner })))
      await recordClusterCall(deps, { ...entry, summary: redactText(app) });
  };
}

const withinLimit = (entries: PastOperation[]): PastOperation[] =>
  Buffer.byteLength(formatOperations(entries)) <= MAX_AUDIT_BYTES ? entries : withinLimit(entries.slice(1));
