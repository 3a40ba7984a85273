import { isEarlierData } from '../../app/lifetime.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import type { Member } from '../../consul/members.ts';
import { CoveyError } from '../../lib/errors.ts';
import { nodeRoleText } from '../../lib/failover-texts.ts';
import type { NodeSurvey } from '../actions/survey.ts';
import { formatVolumeList } from '../planner/snapshot-choice.ts';

/**
 * Returns the live member of that name.
 * @throws CoveyError `invalid` for an unknown name, `refused` for a node that is not alive
 */
export function liveMember(role: 'master' | 'slave', name: string, members: readonly Member[]): Member {
  const member = members.find((each) => each.name === name);
  if (!member) {
    const names = members.map((each) => each.name).join(', ');
    throw new CoveyError(
      'invalid',
      `Cannot use ${name} as the ${nodeRoleText(role)}: there is no such node.`,
      {
        hint: `Choose one of these nodes: ${names}.`,
      },
    );
  }
  if (member.state !== 'alive') {
    const message = `Cannot use ${name} as the ${nodeRoleText(role)}: Consul reports the node as "${member.state}".`;
    const hint = 'Bring the node back, or choose a live one. Run `covey node list` to list the nodes.';
    throw new CoveyError('refused', message, { hint });
  }
  return member;
}

/**
 * Returns the app's master and slave: the current ones, unless the request names others. A failover
 * must name its master.
 * @throws CoveyError `invalid` if there is no master, or if master and slave are the same node
 */
export function resolvePlacement(
  {
    master: requestedMaster,
    slave: requestedSlave,
    fromReplica,
    noSlave,
    sameCommit,
  }: { master: string; slave: string; fromReplica: boolean; noSlave?: boolean; sameCommit?: boolean },
  existing: ExistingRecord | undefined,
): { master: string; slave: string } {
  const current = !requestedMaster && !fromReplica ? existing?.record : undefined;
  const master = current?.master ?? requestedMaster;
  if (noSlave && requestedSlave)
    throw new CoveyError('invalid', '`--replica` and `--no-replica` cannot be used together.', {
      hint: 'Remove one of them.',
    });
  // A script that names only the master must not drop the slave that covey has chosen.
  const { protection_goal: goal, slave: oldSlave } = existing?.record ?? {};
  const keepsSlave = current || (goal?.replica && !sameCommit && oldSlave !== master);
  const slave = requestedSlave || (keepsSlave && !noSlave ? (oldSlave ?? '') : '');
  if (!master)
    throw new CoveyError('invalid', 'No master was specified.', {
      hint: 'Choose the node that runs the app with `--master NODE`. Run `covey node list` to list the nodes.',
    });
  if (slave === master)
    throw new CoveyError('invalid', `${master} cannot be both the master and the replica.`, {
      hint: 'Specify two different nodes.',
    });
  return { master, slave };
}

/** @throws CoveyError `refused` if the app's master is down or unreachable */
export function assertMasterAlive({ name, record }: ExistingRecord, live: readonly string[]): void {
  if (live.includes(record.master)) return;
  throw new CoveyError('refused', `${record.master}, the master of ${name}, is down or unreachable.`, {
    hint: `Bring ${record.master} back first: it has the only copy of the newest data.`,
  });
}

/** @throws CoveyError `refused` if the app's master is alive */
export function assertMasterLost({ name, record }: ExistingRecord, live: readonly string[]): void {
  if (!live.includes(record.master)) return;
  throw new CoveyError('refused', `${record.master}, the master of ${name}, is alive.`, {
    hint: 'Destroy the app without `--lost`.',
  });
}

/**
 * Checks that the current master is alive or, for a failover, that it is not.
 * @throws CoveyError `refused`, or `not-found` for a failover of an app that has no record
 */
export function assertMaster(
  existing: ExistingRecord | undefined,
  live: readonly string[],
  { fromReplica }: { fromReplica: boolean },
): void {
  if (!existing) {
    if (!fromReplica) return;
    throw new CoveyError('not-found', 'The app does not exist, so there is no replica to fail over to.', {
      hint: 'Deploy the app without `--from-replica`.',
    });
  }
  const { name, record } = existing;
  const isAlive = live.includes(record.master);
  if (fromReplica && isAlive)
    throw new CoveyError('refused', `${record.master}, the master of ${name}, is alive.`, {
      hint: `A failover would lose the master's newest data. To move the app with all of it, run \`covey move ${name} --to NODE --same-commit\`.`,
    });
  if (!fromReplica && !isAlive) {
    const replica = record.slave
      ? ` To fail over to ${record.slave} and lose the writes since the last replication, run \`covey failover now ${name}\`.`
      : '';
    throw new CoveyError('refused', `${record.master}, the master of ${name}, is down or unreachable.`, {
      hint: `Bring ${record.master} back, then deploy again: it has the newest data.${replica}`,
    });
  }
}

/**
 * Checks that the new master has a replica of each volume that both releases declare. Otherwise the
 * app would start with empty volumes.
 * @throws CoveyError `refused`
 */
export function assertReplicas(
  existing: ExistingRecord,
  master: string,
  volumes: readonly string[],
  replicas: NodeSurvey['replicas'],
): void {
  const missing = volumes.filter((volume) => {
    const replica = replicas[volume];
    return replica === undefined || isEarlierData(existing.record, { volume, at: replica.at });
  });
  if (missing.length === 0) return;
  const { slave } = existing.record;
  throw new CoveyError('refused', `${master} has no copy of ${formatVolumeList(missing)}.`, {
    hint:
      slave && slave !== master
        ? `Fail over to the app's replica instead, with \`--master ${slave}\`.`
        : `Bring ${existing.record.master} back: it has the only copy of the data.`,
  });
}
