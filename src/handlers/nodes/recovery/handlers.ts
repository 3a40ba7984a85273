import { randomUUID } from 'node:crypto';
import { additionalNodes } from '../../../app/definition/balanced.ts';
import { snapshottedVolumes } from '../../../app/definition/schedules.ts';
import { APP_PREFIX } from '../../../app/keys.ts';
import { automaticFailoverOf, protectionGoalOf } from '../../../app/protection-goal.ts';
import { isAppStopped } from '../../../app/stopped.ts';
import { type ClusterView, type RecordedApp, recordedAppsIn, type ViewedApp } from '../../../cluster/view.ts';
import type { Config } from '../../../config/schema.ts';
import type { ConsulClient } from '../../../consul/client.ts';
import { createKv } from '../../../consul/kv.ts';
import { hasLeader, raftPeers } from '../../../consul/raft.ts';
import type { RecoveredApp__Output as RecoveredApp } from '../../../generated/covey/v1/RecoveredApp.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import type { Logger } from '../../../lib/logger.ts';
import { retry } from '../../../lib/retry.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { peerMethods } from '../../../rpc/proto.ts';
import { isMachineReachable } from '../../../rpc/reachability.ts';
import { recoveryBackupDirectory } from '../consul-agent.ts';
import type { NodeRecovery } from './node-recovery.ts';
import {
  includesNode,
  joinNodeNames,
  type NodeAddress,
  parseRecoveryRecord,
  type RecoveryRecord,
} from './record.ts';
import { chooseRecoveryVoters, hasLeaderError, type Survivor, surveyNodes } from './survey.ts';

const ADOPT_TIMEOUT_MS = 120_000;
const ELECTION_TIMEOUT_MS = 90_000;
const ELECTION_POLL_MS = 500;
const RESUME_HINT =
  'The survivors keep trying. Check `docker logs covey-peer` and `docker logs covey-consul` on them, then run `covey cluster recover` again.';

interface RecoveryHandlerDeps {
  config: Pick<Config, 'node' | 'state' | 'listen'>;
  consul: ConsulClient;
  recovery: NodeRecovery;
  /** Returns the last known records. */
  view: () => Pick<ClusterView, 'apps'> | undefined;
  logger: Logger;
}

/** Forms a cluster from the nodes that are running, after a majority of the voters was lost. */
export function recoverClusterHandler(deps: RecoveryHandlerDeps): RpcHandlers['Cluster']['RecoverCluster'] {
  const { config, consul, recovery, logger } = deps;
  async function respondingAmong(nodes: readonly { name: string; address: string }[]): Promise<string[]> {
    const responds = await Promise.all(
      nodes.map(({ address }) => isMachineReachable(address, config.listen.port)),
    );
    return nodes.filter((_, index) => responds[index]).map(({ name }) => name);
  }
  return async ({ planOnly, probeOnly, lost: confirmed }, { signal, caller }) => {
    if (probeOnly) {
      // A lost node is no longer a member, so only the records have its address.
      const masters = new Map(
        recordedAppsIn(deps.view() ?? { apps: [] }).map(({ record }) => [record.master, record.ip]),
      );
      return {
        responding: await respondingAmong(Array.from(masters, ([name, address]) => ({ name, address }))),
      };
    }
    await recovery.agent.finishChange();
    if (await hasLeader(consul, signal)) throw hasLeaderError(config.node, recovery.agent.recovery());
    const { survivors, lost } = await surveyNodes(recovery, signal);
    const voters = chooseRecoveryVoters(config.node, survivors);
    const names = survivors.map(({ name }) => name);
    const responding = await respondingAmong(lost);
    const describe = () => ({
      survivors: names,
      lost: lost.map(({ name }) => name),
      responding,
      apps: (deps.view()?.apps ?? []).map((app) => describeRecoveredApp(app, names)),
    });
    if (planOnly) return describe();
    assertLostNodesConfirmed(lost, confirmed);
    const record = await createRecoveryRecord(survivors, lost, voters);
    logger.warn({ by: caller.name, recovery: record.id, lost: confirmed }, 'Recovering the cluster');
    await Promise.all(survivors.map((survivor) => requestAdoption(recovery, survivor, record, signal)));
    await waitForConsistentRead(consul, signal);
    return { ...describe(), backupDirectory: recoveryBackupDirectory(config.state, record) };
  };
}

function assertLostNodesConfirmed(lost: readonly NodeAddress[], confirmed: readonly string[]): void {
  if (new Set(confirmed).size === lost.length && lost.every(({ name }) => confirmed.includes(name))) return;
  throw new CoveyError(
    'refused',
    `The confirmed nodes differ from the lost ones, which are: ${joinNodeNames(lost) || 'none'}.`,
    {
      hint: 'Nothing was changed. Run `covey cluster recover` again and name exactly these nodes.',
    },
  );
}

async function createRecoveryRecord(
  survivors: readonly Survivor[],
  lost: readonly NodeAddress[],
  voters: RecoveryRecord['voters'],
): Promise<RecoveryRecord> {
  const previous = survivors.flatMap(({ recovery }) => recovery ?? []);
  const everLost = [...previous.flatMap((each) => each.lost), ...lost].filter(
    ({ name }) => !includesNode(survivors, name),
  );
  return parseRecoveryRecord({
    id: randomUUID(),
    earlier: [...new Set(previous.flatMap(({ id, earlier }) => [...earlier, id]))],
    at: new Date().toISOString(),
    survivors,
    lost: [...new Map(everLost.map((each) => [each.name, each])).values()],
    voters,
    // Imported lazily, because the X.509 library is large.
    ...(await (await import('./consul-keys.ts')).generateConsulKeys()),
  });
}

async function requestAdoption(
  recovery: NodeRecovery,
  survivor: NodeAddress,
  record: RecoveryRecord,
  signal: AbortSignal,
): Promise<void> {
  try {
    await recovery.call(
      survivor,
      peerMethods.AdoptRecovery,
      { recovery: record },
      { signal, deadline: ADOPT_TIMEOUT_MS },
    );
  } catch (thrown) {
    const { message } = asCoveyError(thrown);
    throw new CoveyError('failed', `The recovery is not complete on ${survivor.name}: ${message}`, {
      cause: thrown,
      hint: RESUME_HINT,
    });
  }
}

async function waitForConsistentRead(consul: ConsulClient, signal: AbortSignal): Promise<void> {
  const read = () => createKv(consul).list(APP_PREFIX, { consistent: true, signal });
  try {
    await retry(read, { intervalMs: ELECTION_POLL_MS, timeoutMs: ELECTION_TIMEOUT_MS }, signal);
  } catch (cause) {
    signal.throwIfAborted();
    const message = `Consul does not work yet after the recovery: ${asCoveyError(cause).message}`;
    throw new CoveyError('timeout', message, { cause, hint: RESUME_HINT });
  }
}

/**
 * The calls with which the peers carry out a recovery and find out about one.
 * @param onQuery receives the name of a node that is starting or cannot reach this one through Consul
 */
export function recoveryPeerHandlers(
  { config: { node }, consul, recovery }: RecoveryHandlerDeps,
  onQuery?: (node: string) => void,
): Pick<RpcHandlers['Peer'], 'LastRecovery' | 'ConsulAgent' | 'AdoptRecovery'> {
  return {
    LastRecovery: async (_request, { caller }) => {
      onQuery?.(caller.name);
      return { recovery: recovery.agent.recovery() ?? null };
    },
    ConsulAgent: async (_request, { signal }) => {
      const { agent } = recovery;
      // During a change, the running agent may still belong to the cluster from before it.
      const leader = agent.isChanging() ? undefined : await hasLeader(consul, signal);
      return {
        node,
        id: (await agent.id()) ?? '',
        server: (await agent.role()) === 'server',
        responds: leader !== undefined,
        hasLeader: leader === true,
        raftPeers: await raftPeers(consul, signal),
      };
    },
    AdoptRecovery: async (request) => {
      const record = parseRecoveryRecord(request.recovery);
      if (!includesNode(record.survivors, node))
        throw new CoveyError('invalid', `The recovery does not list ${node} as a survivor.`);
      await recovery.adopt(record, includesNode(record.voters, node) ? 'recover' : 'join');
      return {};
    },
  };
}

/** Describes what a recovery with these survivors means for an app, and the next step. */
export function describeRecoveredApp(app: ViewedApp, survivors: readonly string[]): RecoveredApp {
  if (!('record' in app))
    return {
      app: app.name,
      state: 'unknown',
      effect: 'Its record is unreadable.',
      fix: 'Run `covey status`.',
    };
  const described = survivors.includes(app.record.master)
    ? withMaster(app, survivors)
    : withoutMaster(app, survivors);
  const missing = additionalNodes(app.record).filter((node) => !survivors.includes(node));
  const services = missing.length > 0 ? ` Its services on ${missing.join(', ')} are lost.` : '';
  return { app: app.name, ...described, effect: `${described.effect}${services}` };
}

type Description = Omit<RecoveredApp, 'app'>;

function withMaster({ name, record }: RecordedApp, survivors: readonly string[]): Description {
  const { master, slave } = record;
  const isSlaveLost = slave !== null && !survivors.includes(slave);
  // Without a majority, only the slave can confirm the lease that the app needs.
  const running =
    isSlaveLost && automaticFailoverOf(record)
      ? `Is down until the recovery, and then starts again automatically on ${master}.`
      : `Keeps running on ${master}.`;
  const effect = isAppStopped(record) ? `Stays stopped on ${master}.` : running;
  if (!isSlaveLost) return { state: 'intact', effect, fix: '' };
  const lost = `${effect} Its replica on ${slave} is lost.`;
  if (protectionGoalOf(record).replica === 'maintained')
    return { state: 'replica-lost', effect: `${lost} covey rebuilds it when a node is available.`, fix: '' };
  return {
    state: 'replica-lost',
    effect: lost,
    fix: `Add a new replica with \`covey move ${shellQuote(name)} --to ${master} --replica NODE\`.`,
  };
}

function withoutMaster({ name, record }: RecordedApp, survivors: readonly string[]): Description {
  const { master, slave } = record;
  const app = shellQuote(name);
  if (slave !== null && survivors.includes(slave))
    return {
      state: 'needs-failover',
      effect: `Stays down, because its master ${master} is lost. A failover loses the writes since the last replication.`,
      fix: `Fail over with \`covey failover now ${app}\`.`,
    };
  const lost = `Stays down, because its master ${master} is lost and it has no surviving replica.`;
  const restore =
    snapshottedVolumes(record).length > 0
      ? 'restore it from a backup (docs/guides/restore-backup.md)'
      : 'deploy it again';
  return {
    state: 'no-replica',
    effect: lost,
    fix: `If ${master} can be repaired, run \`covey cluster rejoin\` there. Otherwise run \`covey app destroy ${app} --lost\` and ${restore}.`,
  };
}
