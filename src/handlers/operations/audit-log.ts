import { formatOperations, type PastOperation } from '../../app/history.ts';
import { AUDIT_KEY } from '../../app/keys.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { toLightEntry } from '../../engine/operations/call-history.ts';
import { updateHistory } from '../../engine/operations/log.ts';
import { redactText } from '../../lib/redact.ts';
import type { CallContext, RpcHandlers } from '../../rpc/handler.ts';

/** The log has the newest entries that fit into this size, which is about 500. */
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
  SetConfig: ({ set, unset }) => [
    Object.keys(set).length > 0 ? 'config set' : 'config unset',
    ...Object.keys(set),
    ...unset,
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
  Follow: ({ app, off }) => [off ? 'follow off' : 'follow on', app],
};

type UnaryHandler = (request: never, call: CallContext) => Promise<unknown>;

/** Makes the handlers record each successful change. A failure to record one is only logged. */
export function withAuditLog(
  handlers: Handlers,
  { kv, node, logger }: Pick<ClusterContext, 'kv' | 'node' | 'logger'>,
): Handlers {
  const audited = Object.entries(AUDITED_CALLS).map(([name, describe]): [string, UnaryHandler] => [
    name,
    async (request, call) => {
      const begun = Date.now();
      const reply = await (handlers[name as keyof Handlers] as UnaryHandler)(request, call);
      // A tenant must not be able to push other users' entries out of the log.
      const description = call.caller.role !== 'tenant' && describe(request);
      if (!description) return reply;
      const [operation, ...objects] = description;
      const summary = redactText(objects.filter(Boolean).join(', ')).slice(0, MAX_SUMMARY_CHARACTERS);
      const entry = toLightEntry({ operation, summary, begun, by: call.caller.name }, node);
      await updateHistory({ kv, logger, app: '', key: AUDIT_KEY }, (entries) =>
        withinLimit([...entries, entry]),
      );
      return reply;
    },
  ]);
  return { ...handlers, ...Object.fromEntries(audited) };
}

const withinLimit = (entries: PastOperation[]): PastOperation[] =>
  Buffer.byteLength(formatOperations(entries)) <= MAX_AUDIT_BYTES ? entries : withinLimit(entries.slice(1));
