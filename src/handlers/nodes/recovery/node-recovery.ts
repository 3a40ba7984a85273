import { isIP } from 'node:net';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { openSourcesCache } from '../../../cluster/sources.ts';
import type { Config } from '../../../config/schema.ts';
import type { ConsulClient } from '../../../consul/client.ts';
import { type ConsulMembers, createConsulMembers, type Member } from '../../../consul/members.ts';
import { hasLeader } from '../../../consul/raft.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { readIfExists } from '../../../lib/files.ts';
import { readJson } from '../../../lib/json.ts';
import type { Logger } from '../../../lib/logger.ts';
import { poll } from '../../../lib/retry.ts';
import { logFailedWrite, logStateLoss, openStateFile } from '../../../lib/state-file.ts';
import { connectToPeer } from '../../../rpc/connection.ts';
import { peerMethods, type RpcMethod } from '../../../rpc/proto.ts';
import type { TlsMaterial } from '../../../rpc/tls.ts';
import { type ConsulAgent, type ConsulAgentDeps, openConsulAgent } from '../consul-agent.ts';
import {
  includesNode,
  type NodeAddress,
  nodeAddressSchema,
  parseRecoveryRecord,
  type RecoveryRecord,
  supersedes,
} from './record.ts';

const CHECK_INTERVAL_MS = 2_000;
/** A node that is off delays the start of a peer by at most this time. */
const QUERY_TIMEOUT_MS = 3_000;

/** This node's part in `covey cluster recover`. It works without Consul. */
export interface NodeRecovery {
  agent: ConsulAgent;
  /** Returns the nodes of the cluster, including this one. */
  nodes(): readonly NodeAddress[];
  /** Returns the nodes that a recovery has excluded and that have not rejoined. */
  excluded(): NodeAddress[];
  /** Returns Consul's members, or none if the agent cannot list them. */
  members(signal: AbortSignal): Promise<Member[]>;
  /** Calls a peer by its address. */
  call<Request, Reply>(
    node: NodeAddress,
    method: RpcMethod<Request, Reply>,
    request: Request,
    options: { signal: AbortSignal; deadline: number },
  ): Promise<Reply>;
  /** Returns a node's last recovery, or undefined if it has none or does not respond. */
  recoveryOf(node: NodeAddress, signal: AbortSignal): Promise<RecoveryRecord | undefined>;
  adopt: ConsulAgent['adopt'];
  /** Queries all nodes for a recovery that this node has missed, and acts on it. Never throws. */
  checkAll(signal: AbortSignal): Promise<void>;
  /** Does the same periodically for the nodes that Consul does not reach. */
  run(signal: AbortSignal): Promise<void>;
}

export interface NodeRecoveryDeps extends ConsulAgentDeps {
  config: ConsulAgentDeps['config'] & Pick<Config, 'listen'>;
  consul: ConsulClient;
  /** Returns the members without a request, if possible. */
  recentMembers: ConsulMembers['recent'];
  tls: TlsMaterial | undefined;
  /** Is called if the cluster was recovered without this node. */
  onExcluded(record: RecoveryRecord): Promise<void>;
}

export async function openNodeRecovery(deps: NodeRecoveryDeps): Promise<NodeRecovery> {
  const { config, consul, tls, logger } = deps;
  const agent = await openConsulAgent(deps);
  const list = await openStoredNodeList(config, logger);
  const logFailure = (thrown: unknown) =>
    logger.error(`Cannot update this node's Consul agent: ${asCoveyError(thrown).message}`);

  // Without a leader, an agent with ACLs may reject the query. The stored list covers that case.
  const members: NodeRecovery['members'] = (signal) =>
    createConsulMembers(consul, list.nodes)
      .list(AbortSignal.any([signal, AbortSignal.timeout(QUERY_TIMEOUT_MS)]))
      .catch(() => []);

  const call: NodeRecovery['call'] = async ({ name, address }, method, request, { signal, deadline }) => {
    const target = { host: address, port: config.listen.port, ...(name !== address && { name }) };
    const connection = connectToPeer(target, { tls });
    try {
      return await connection.call(method, request, { signal, deadline });
    } finally {
      connection.close();
    }
  };

  const recoveryOf: NodeRecovery['recoveryOf'] = async (node, signal) => {
    const limit = AbortSignal.any([signal, AbortSignal.timeout(QUERY_TIMEOUT_MS)]);
    const options = { signal: limit, deadline: QUERY_TIMEOUT_MS };
    // A node that is off is a normal case, and is queried again later.
    const reply = await call(node, peerMethods.LastRecovery, {}, options).catch(() => undefined);
    return reply?.recovery ? parseRecoveryRecord(reply.recovery) : undefined;
  };

  const adopt: NodeRecovery['adopt'] = async (record, mode) => {
    const isRepeated = agent.recovery()?.id === record.id;
    await agent.adopt(record, mode);
    if (isRepeated) return;
    await list.set(record.survivors);
    logger.warn({ recovery: record.id }, 'Restarted Consul as a part of the recovered cluster');
  };

  async function checkNode(other: NodeAddress, signal: AbortSignal): Promise<void> {
    const record = await recoveryOf(other, signal);
    if (!record || !supersedes(record, agent.recovery())) return;
    if (list.isNew()) return await adopt(record, 'join');
    if (!includesNode(record.survivors, config.node)) return await deps.onExcluded(record);
    // The command was interrupted before it reached this node. If the other survivors have
    // continued meanwhile, this node's log must not compete with theirs.
    const state = await call(other, peerMethods.ConsulAgent, {}, { signal, deadline: 2 * QUERY_TIMEOUT_MS });
    await adopt(record, includesNode(record.voters, config.node) && !state.hasLeader ? 'recover' : 'join');
  }

  async function checkExcept(alive: readonly Member[], signal: AbortSignal): Promise<void> {
    const others = list.nodes().filter(({ name }) => name !== config.node && !includesNode(alive, name));
    await Promise.all(others.map((other) => checkNode(other, signal)));
  }

  /** Returns true if Consul has just listed exactly the stored nodes, all alive. */
  function isSteady(): boolean {
    const present = deps.recentMembers()?.filter(({ state }) => state !== 'left');
    const stored = list.nodes();
    return (
      present?.length === stored.length &&
      present.every(
        ({ name, address, state }, at) =>
          state === 'alive' && stored[at]?.name === name && stored[at].address === address,
      )
    );
  }

  async function refresh(signal: AbortSignal): Promise<void> {
    await agent.finishChange();
    if (isSteady()) return;
    const before = agent.recovery();
    const isCurrent = await hasLeader(consul, signal);
    const present = (await members(signal)).filter(({ state }) => state !== 'left');
    if (isCurrent && present.length > 0 && agent.recovery() === before) await list.set(present);
    await checkExcept(
      present.filter(({ state }) => state === 'alive'),
      signal,
    );
  }

  return {
    agent,
    nodes: list.nodes,
    excluded: () =>
      agent
        .recovery()
        ?.lost.filter(({ name }) => name !== config.node && !includesNode(list.nodes(), name)) ?? [],
    members,
    call,
    recoveryOf,
    adopt,
    checkAll: (signal) => checkExcept([], signal).catch(logFailure),
    run: (signal) =>
      poll(
        () => refresh(signal),
        { intervalMs: CHECK_INTERVAL_MS, isAligned: true, onError: logFailure },
        signal,
      ),
  };
}

/** The nodes of the cluster when Consul last had a leader. Without one, Consul may list none. */
interface StoredNodeList {
  /** Returns true if this node has never been part of a working cluster. */
  isNew(): boolean;
  /** Returns the stored nodes, or for a new node the addresses that it was set up to join. */
  nodes(): readonly NodeAddress[];
  set(nodes: readonly NodeAddress[]): Promise<void>;
}

async function openStoredNodeList(
  config: Pick<Config, 'state' | 'consul'>,
  logger: Logger,
): Promise<StoredNodeList> {
  const file = await openStateFile(join(config.state, 'nodes.json'), {
    schema: z.array(nodeAddressSchema),
    empty: [],
    loss: logStateLoss(logger, 'the list of nodes is read from the cached routes'),
    sync: true,
  });
  const isNew = () => file.value().length === 0;

  async function set(nodes: readonly NodeAddress[]): Promise<void> {
    const next = nodes.map(({ name, address }) => ({ name, address }));
    if (JSON.stringify(next) !== JSON.stringify(file.value())) await logFailedWrite(logger, file.set(next));
  }

  // An earlier version stored the nodes only with its routes.
  if (isNew()) await set((await openSourcesCache(config.state, logger).load())?.members ?? []);
  const toJoin = isNew() ? await readJoinAddresses(config) : [];
  return { isNew, nodes: () => (isNew() ? toJoin : file.value()), set };
}

async function readJoinAddresses({ consul }: Pick<Config, 'consul'>): Promise<NodeAddress[]> {
  const text = await readIfExists(join(dirname(consul.tokenFile), 'node.json'));
  const addresses = readJson(text ?? '', z.object({ retry_join: z.array(z.string()) }))?.retry_join ?? [];
  return addresses.filter((address) => isIP(address) !== 0).map((address) => ({ name: address, address }));
}
