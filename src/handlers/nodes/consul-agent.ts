import { cp, mkdir, rename, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import type { Config } from '../../config/schema.ts';
import type { Engine } from '../../docker/engine.ts';
import { runCommand } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import { pathExists, readIfExists, syncPath, writeIfChanged, writeNewFile } from '../../lib/files.ts';
import type { Logger } from '../../lib/logger.ts';
import { loadState, logStateLoss } from '../../lib/state-file.ts';
import { createKeyedLock } from '../../volumes/keyed-lock.ts';
import { consulClusterDirectory, writeJoinConfig } from './consul-bootstrap.ts';
import { type RecoveryRecord, recoveryRecordSchema, supersedes } from './recovery/record.ts';

const STOP_GRACE_SECONDS = 5;

const agentStateSchema = z.object({
  recovery: recoveryRecordSchema.optional(),
  /** The unfinished change. With `start`, the files are complete. */
  pending: z.enum(['server', 'client', 'recover', 'join', 'start']).optional(),
});
type AgentState = z.output<typeof agentStateSchema>;

type ConsulRole = 'server' | 'client';

/**
 * Makes the changes to this node's Consul agent that require a restart. Each change is stored
 * first, so that `finishChange` can complete it after a crash.
 */
export interface ConsulAgent {
  /** Returns Consul's node ID, or undefined if the peer has no access to the agent's files. */
  id(): Promise<string | undefined>;
  role(): Promise<ConsulRole>;
  /** Returns the last recovery that this node has adopted. */
  recovery(): RecoveryRecord | undefined;
  isChanging(): boolean;
  /** Errors: `refused` if covey does not run the agent. */
  setRole(role: ConsulRole): Promise<void>;
  /**
   * Saves the agent's data and restarts it with the keys of a recovery. With `recover`, its Raft
   * log continues with the new voters. With `join`, it starts without a log.
   * Errors: `refused` as above, `conflict` if this node has adopted an unrelated recovery.
   */
  adopt(record: RecoveryRecord, mode: 'recover' | 'join'): Promise<void>;
  finishChange(): Promise<void>;
}

export interface ConsulAgentDeps {
  config: Pick<Config, 'node' | 'state' | 'consul' | 'consulContainer'>;
  docker: Pick<Engine, 'container' | 'stopContainer' | 'startContainer'>;
  logger: Logger;
}

/** Returns the directory in which a node saves its state from before a recovery. */
export const recoveryBackupDirectory = (stateDir: string, { id }: RecoveryRecord): string =>
  join(stateDir, 'before-recovery', id);

export async function openConsulAgent({ config, docker, logger }: ConsulAgentDeps): Promise<ConsulAgent> {
  const { node, consulContainer: container } = config;
  const { dataDir } = config.consul;
  const directory = consulClusterDirectory(config);
  // Consul loads every file in this directory whose name ends in .json.
  const stateFile = join(directory, 'agent.state');
  const clientFile = join(directory, 'role.json');
  const loss = logStateLoss(logger, 'this node has no record of the last `covey cluster recover`');
  let state: AgentState = (await loadState(stateFile, { schema: agentStateSchema, loss })) ?? {};
  const withLock = createKeyedLock();

  const id = async () => (await readIfExists(join(dataDir, 'node-id')))?.trim();
  const role = async (): Promise<ConsulRole> => ((await pathExists(clientFile)) ? 'client' : 'server');
  const removeData = (name: string) => rm(join(dataDir, name), { recursive: true, force: true });

  async function save(next: AgentState): Promise<void> {
    await writeSecretFile(stateFile, JSON.stringify(next));
    state = next;
  }

  async function writeRole(next: ConsulRole): Promise<void> {
    if (next === 'client') {
      await writeIfChanged(clientFile, '{ "server": false, "bootstrap_expect": 0 }\n');
      return;
    }
    // With the log of an earlier time as a voter, the server would start elections.
    if ((await role()) === 'client') await removeData('raft');
    await rm(clientFile, { force: true });
  }

  async function writeRecovery(record: RecoveryRecord, mode: 'recover' | 'join'): Promise<void> {
    await copyOnce(dataDir, join(recoveryBackupDirectory(config.state, record), 'consul'));
    await writeKeyConfig(directory, record);
    const others = record.survivors.filter(({ name }) => name !== node).map(({ address }) => address);
    await writeJoinConfig(directory, others);
    // The directory lists the lost nodes, and its keyring would override the new gossip key.
    await removeData('serf');
    if (mode === 'join') await removeData('raft');
    else {
      const peers = record.voters.map((voter) => ({ id: voter.id, address: voter.address }));
      await writeIfChanged(join(dataDir, 'raft/peers.json'), JSON.stringify(peers), { sync: true });
    }
  }

  async function applyPending(): Promise<void> {
    const { pending, recovery } = state;
    if (pending === undefined) return;
    if (pending !== 'start') {
      await docker.stopContainer(container, { graceSeconds: STOP_GRACE_SECONDS });
      if (pending === 'server' || pending === 'client') await writeRole(pending);
      else if (recovery) await writeRecovery(recovery, pending);
      await syncPath(dataDir);
      await save({ recovery, pending: 'start' });
    }
    await docker.startContainer(container);
    await save({ recovery });
  }

  /** Finishes the pending change, and then makes the one that `decide` returns. */
  function change(decide: () => Promise<AgentState | undefined>): Promise<void> {
    return withLock(container, async () => {
      await applyPending();
      const next = await decide();
      if (next === undefined) return;
      if ((await id()) === undefined || !(await docker.container(container))) throw unmanagedAgentError(node);
      await save(next);
      await applyPending();
    });
  }

  return {
    id,
    role,
    recovery: () => state.recovery,
    isChanging: () => state.pending !== undefined,
    setRole: (next) =>
      change(async () => ((await role()) === next ? undefined : { ...state, pending: next })),
    adopt: (record, mode) =>
      change(async () => {
        if (record.id === state.recovery?.id) return undefined;
        if (supersedes(record, state.recovery)) return { recovery: record, pending: mode };
        throw new CoveyError('conflict', `${node} is part of another recovery of the cluster.`, {
          hint: 'Run `covey cluster recover` again, on one node only.',
        });
      }),
    finishChange: () => change(async () => undefined),
  };
}

export const unmanagedAgentError = (node: string): CoveyError =>
  new CoveyError('refused', `The peer on ${node} has no access to the container or the data of Consul.`, {
    hint: 'Run `docker compose up -d` in /opt/covey on that node, with the docker-compose.yml of this version.',
  });

async function writeSecretFile(path: string, text: string): Promise<void> {
  await writeNewFile(path, text, { mode: 0o600, overwrite: true });
  await syncPath(dirname(path));
}

/** Copies a directory durably. An existing copy is retained, because the source may have changed. */
async function copyOnce(source: string, target: string): Promise<void> {
  if (await pathExists(target)) return;
  const partial = `${target}.partial`;
  await mkdir(dirname(target), { recursive: true, mode: 0o700 });
  await rm(partial, { recursive: true, force: true });
  await cp(source, partial, { recursive: true });
  await runCommand('find', [partial, '-exec', 'sync', '{}', '+']);
  await rename(partial, target);
  await syncPath(dirname(target));
}

/** Writes settings that override the keys from node/consul.sh. The ACL token does not change. */
async function writeKeyConfig(directory: string, record: RecoveryRecord): Promise<void> {
  const [certificate, key] = [join(directory, 'recovery.pem'), join(directory, 'recovery.key')];
  await writeSecretFile(certificate, record.certificate);
  await writeSecretFile(key, record.privateKey);
  const settings = {
    encrypt: record.gossipKey,
    encrypt_verify_incoming: true,
    encrypt_verify_outgoing: true,
    ca_file: certificate,
    cert_file: certificate,
    key_file: key,
    verify_incoming: true,
    verify_outgoing: true,
    // This is the only trusted certificate, so its name proves nothing more.
    verify_server_hostname: false,
  };
  await writeSecretFile(join(directory, 'recovery.json'), `${JSON.stringify(settings, null, 2)}\n`);
}
