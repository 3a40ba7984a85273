import type { ClusterContext } from '../cluster/context.ts';
import { createActions, type NodeActions } from '../engine/actions/table.ts';
import { guardClusterHandlers } from '../handlers/access/guard.ts';
import type { Feature } from '../handlers/feature.ts';
import { createRefusalLog, withAuditLog } from '../handlers/operations/audit-log.ts';
import { CoveyError } from '../lib/errors.ts';
import type { RpcHandlers } from '../rpc/handler.ts';
import { clusterMethods, peerMethods } from '../rpc/proto.ts';

/**
 * Combines the calls, steps and stream protocols of all features, and puts the `Cluster` handlers
 * behind their access rules.
 * @throws CoveyError `internal` if a call has no handler or no rule, if a step kind is not bound,
 * or if two features define the same handler, rule or protocol
 */
export function assembleFeatures(
  features: readonly Feature[],
  { kv, memory, node, logger }: Pick<ClusterContext, 'kv' | 'memory' | 'node' | 'logger'>,
): { handlers: RpcHandlers; actions: NodeActions; protocols: NonNullable<Feature['streams']>['protocols'] } {
  const rules = merge(
    'access rule',
    features.map((feature) => feature.rules),
  );
  const audited = withAuditLog(handlersOf(features, 'Cluster', clusterMethods), { kv, node, logger });
  const onRefusal = createRefusalLog({ kv, node, logger });
  return {
    handlers: {
      Cluster: guardClusterHandlers(audited, { kv, memory, rules, onRefusal, methods: clusterMethods }),
      Peer: handlersOf(features, 'Peer', peerMethods),
    },
    actions: createActions(features.flatMap(({ steps = [] }) => steps)),
    protocols: merge(
      'protocol',
      features.map(({ streams }) => streams?.protocols),
    ),
  };
}

function handlersOf<Service extends keyof RpcHandlers>(
  features: readonly Feature[],
  service: Service,
  methods: object,
): RpcHandlers[Service] {
  const all = merge<object>(
    `${service} handler`,
    features.map(({ handlers }) => handlers?.[service]),
  );
  const missing = Object.keys(methods).find((name) => !Object.hasOwn(all, name));
  if (missing) throw new CoveyError('internal', `No feature handles the call ${service}.${missing}.`);
  return all as RpcHandlers[Service];
}

/** Merges objects whose keys must not overlap. */
function merge<Part extends object>(kind: string, parts: readonly (Part | undefined)[]): Part {
  const names = parts.flatMap((part) => Object.keys(part ?? {}));
  const repeated = names.find((name, index) => names.indexOf(name) !== index);
  if (repeated) throw new CoveyError('internal', `Two features define the ${kind} ${repeated}.`);
  return Object.assign({}, ...parts);
}
