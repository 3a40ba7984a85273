import { expect } from 'vitest';
import { degradeNetwork, exhaustMemory, pauseMachine, stallDisk, starveCpu } from '../../lab/degrade.ts';
import * as lab from '../../lab/lab.ts';
import { FAULTS } from './moves.ts';
import type { Roles } from './placement.ts';
import { covey, eventually, must, NODES, type NodeName, record } from './support.ts';

const BACKUP = '/run/consul-backup';
const VOLUMES = '/var/lib/buttervolume/volumes';

/**
 * Runs a shell command for each live volume of a node, with the volume's path as `$1`. The command
 * fails for a volume that moves away meanwhile.
 */
const forEachVolume = (node: NodeName, command: string) =>
  must(
    node,
    'find',
    VOLUMES,
    '-mindepth',
    '1',
    '-maxdepth',
    '1',
    '-name',
    '[!.]*',
    '-exec',
    'sh',
    '-c',
    command,
    'sh',
    '{}',
    ';',
  );

/**
 * Returns a strike that runs a command on every volume. The command must print one line, and must
 * succeed at least as often as there are idle apps.
 */
const onAllVolumes =
  (command: string): NonNullable<Strike['strike']> =>
  async ({ old }, idleApps) => {
    const lines = (await forEachVolume(old, command)).split('\n').filter(Boolean);
    expect(lines.length).toBeGreaterThanOrEqual(idleApps.length);
  };

/** A fault that hits the nodes while many apps are in an operation, and the recovery from it. */
export interface Strike {
  /** Runs before the operations start. */
  prepare?(roles: Roles): Promise<unknown>;
  /**
   * Injects the fault.
   * @param idleApps the apps on the node `old` that are not in an operation
   */
  strike?(roles: Roles, idleApps: readonly string[]): Promise<unknown>;
  /** Degrades the lab for `ms` milliseconds, while the operations continue. */
  degrade?(roles: Roles, ms: number): Promise<unknown>;
  /** Whether the node `old` may resume after a failover, with containers that nothing could freeze. */
  mayResumeLate?: boolean;
  /** Removes the fault. Omitted if the fault is instantaneous. */
  repair?(roles: Roles, idleApps: readonly string[]): Promise<unknown>;
  /** The operator's follow-up, once all operations have finished. */
  settle?(): Promise<unknown>;
}

/**
 * The strikes by name. Their `roles` are assigned at random, independently of the nodes' roles in
 * each app's operation.
 */
export const STRIKES = {
  /** The armed fault points cause the failure. */
  'a step fails': {},
  'a peer is gone': FAULTS['the peer of the old master dies'],
  'a machine is off': FAULTS['the machine of the old master is off'],
  'a node is cut off': FAULTS['the new master is cut off'],
  'two nodes do not reach each other': FAULTS['the two ends do not reach each other'],
  'a disk is full': FAULTS['the disk of the new master is full'],
  'Consul loses its leader': FAULTS['Consul loses its leader'],
  'a node loses its Consul': {
    strike: ({ old }) => must(old, 'docker', 'kill', 'covey-consul'),
    repair: ({ old }) => must(old, 'docker', 'start', 'covey-consul'),
  },
  'all records are gone': {
    strike: ({ third }) => must(third, 'consul', 'kv', 'delete', '-recurse', 'app/'),
    settle: resolveRecordConflicts,
  },
  'Consul is restored from an older backup': {
    prepare: ({ third }) => must(third, 'consul', 'snapshot', 'save', BACKUP),
    strike: ({ third }) => must(third, 'consul', 'snapshot', 'restore', BACKUP),
    settle: resolveRecordConflicts,
  },
  'two machines are off': {
    strike: ({ old, next }) => Promise.all([old, next].map((node) => lab.kill(node))),
    repair: ({ old, next }) => Promise.all([old, next].map((node) => lab.start(node))),
  },
  'every node is off': {
    strike: () => Promise.all(NODES.map((node) => lab.kill(node))),
    repair: () => Promise.all(NODES.map((node) => lab.start(node))),
  },
  'a user runs `docker compose down -v`': {
    strike: async ({ old }, idleApps) => {
      for (const name of idleApps) {
        const directory = `/deploy/${name}-${(await record(name))?.deploy_id}`;
        await must(old, 'docker', 'compose', '--project-directory', directory, 'down', '--volumes');
      }
    },
    repair: async ({ third }, idleApps) => {
      for (const name of idleApps) await must(third, 'covey', 'snapshot', 'restore', name, '--yes', '--wait');
    },
  },
  'unrelated containers mount all volumes': {
    strike: onAllVolumes(
      'docker run --detach --label foreign --volume "$(basename "$1"):/data" debian:trixie-slim sleep 600',
    ),
    repair: ({ old }) =>
      must(old, 'sh', '-c', 'docker ps -aq --filter label=foreign | xargs -r docker rm --force'),
  },
  'a user creates subvolumes in all volumes': {
    strike: onAllVolumes('btrfs subvolume create "$1/inner-$$" && echo kept > "$1/inner-$$/text"'),
    settle: () => Promise.all(NODES.map((node) => forEachVolume(node, 'rm -rf "$1"/inner-*'))),
  },
  'a VM is paused': { degrade: ({ old }, ms) => pauseMachine(old, ms) },
  'a VM is paused silently': {
    degrade: ({ old }, ms) => pauseMachine(old, ms, { isSilent: true }),
    mayResumeLate: true,
  },
  'a node is starved of CPU': { degrade: ({ old }, ms) => starveCpu(old, ms) },
  'every node is starved of CPU': {
    degrade: (_, ms) => Promise.all(NODES.map((node) => starveCpu(node, ms))),
  },
  'a node runs out of memory': { degrade: ({ old }, ms) => exhaustMemory(old, ms) },
  'a disk stalls': { degrade: ({ old }, ms) => stallDisk(old, ms) },
  'the network is slow and loses packets': { degrade: (_, ms) => degradeNetwork(ms) },
} satisfies Record<string, Strike>;
export type StrikeName = keyof typeof STRIKES;

/** Restores the cached records to Consul until no node reports a conflict. */
async function resolveRecordConflicts(): Promise<void> {
  const resolveOn = async (node: NodeName) => {
    const found = await covey(node, 'cluster', 'records');
    if (found.exitCode === 1) await covey(node, 'cluster', 'records', 'restore', '--yes');
    return found;
  };
  for (const node of NODES)
    await eventually(
      () => resolveOn(node),
      ({ exitCode }) => exitCode === 0,
      300_000,
    );
}
