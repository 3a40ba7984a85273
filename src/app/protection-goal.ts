import { z } from 'zod';
import { MINUTE_MS } from '../lib/durations.ts';
import { CoveyError } from '../lib/errors.ts';
import type { Problem } from '../lib/problem.ts';
import { createWarning } from '../lib/warnings.ts';
import type { Balanced } from './definition/balanced.ts';
import {
  DEFAULT_SET_INTERVAL_MS,
  perNodeBtrfsVolumes,
  replicationIntervalMs,
  type VolumeSchedule,
} from './definition/schedules.ts';
import {
  DEFAULT_FAILOVER_DELAY,
  failoverLimits,
  type Takeover,
  takeoverSchema,
} from './definition/takeover.ts';
import { changeDurable, type DurableChanges, durableSchema } from './durable.ts';
import { appModelOf } from './model.ts';
import { type OutsideResources, unreplicatedLocations } from './outside-resources.ts';

/**
 * The protection against the loss of a node that covey maintains for an app. It belongs to the app
 * and not to a release, so deploys, rollbacks, moves and renames carry it over.
 */
export const protectionGoalSchema = z.looseObject({
  /** covey creates a new replica whenever the app has no slave, or its slave stays down. */
  replica: z.boolean(),
  /** The app fails over automatically. False also overrides `x-covey.takeover`. */
  failover: z.boolean(),
  /** The cluster is too small for a failover, so the app runs without a lease. */
  suspended: z.boolean().optional(),
  /** These two take precedence over `x-covey.takeover`. */
  after: takeoverSchema.shape.after.optional(),
  max_age: takeoverSchema.shape.max_age.optional(),
  durable: durableSchema.optional(),
});

export type StoredProtectionGoal = z.output<typeof protectionGoalSchema>;

/** The fields of a record that determine its protection. */
interface ProtectionFields {
  slave: string | null;
  slave_lost?: boolean | null | undefined;
  volumes: readonly string[];
  schedules?: readonly VolumeSchedule[] | null | undefined;
  takeover?: Takeover | null | undefined;
  settings?: object | null | undefined;
  outside?: OutsideResources | null | undefined;
  unnamed?: readonly string[] | null | undefined;
  balanced?: Balanced | null | undefined;
  importing?: object | null | undefined;
  protection_goal?: StoredProtectionGoal | null | undefined;
}

/** Why automatic failover is requested but not in effect. None of these is a fault. */
export type FailoverSuspension = 'small-cluster' | 'slave-declined' | 'replication-off' | 'importing';

/** The protection that an app was given, whether or not it has that protection now. */
export interface ProtectionGoal {
  /** `maintained`: covey replaces a lost slave. `manual`: an operator has to. */
  replica: 'maintained' | 'manual' | 'none';
  failover: 'automatic' | 'manual';
  /** Set if `failover` is `manual` although the goal asks for automatic failover. */
  suspension?: FailoverSuspension;
}

export function protectionGoalOf(record: ProtectionFields): ProtectionGoal {
  const { protection_goal: goal, slave, slave_lost: isSlaveLost, takeover } = record;
  const unmaintained = slave !== null || isSlaveLost ? 'manual' : 'none';
  const replica = goal?.replica ? 'maintained' : unmaintained;
  if (!(goal?.failover ?? takeover)) return { replica, failover: 'manual' };
  // A compose file's `x-covey.takeover` applies unconditionally.
  const suspension = takeover ? undefined : suspensionOf(record, replica);
  return suspension ? { replica, failover: 'manual', suspension } : { replica, failover: 'automatic' };
}

/** A lease can stop an app, so an app that could not fail over anyway runs without one. */
function suspensionOf(
  record: ProtectionFields,
  replica: ProtectionGoal['replica'],
): FailoverSuspension | undefined {
  if (replica === 'none') return 'slave-declined';
  if (record.protection_goal?.suspended) return 'small-cluster';
  if (intervalsOf(record).includes(0)) return 'replication-off';
  return record.importing ? 'importing' : undefined;
}

const intervalsOf = ({ volumes, schedules }: ProtectionFields): number[] =>
  volumes.map((volume) => replicationIntervalMs({ slave: 'any', schedules }, volume));

/** By default, a replica may be this many replication intervals old, but at least `minutes`. */
const DEFAULT_MAX_AGE = { intervals: 3, minutes: 15 };

/** Returns the settings of the automatic failover that is in effect, or undefined if none is. */
export function automaticFailoverOf(record: ProtectionFields): Takeover | undefined {
  if (protectionGoalOf(record).failover !== 'automatic') return undefined;
  const { protection_goal: goal, takeover } = record;
  return {
    after: goal?.after ?? takeover?.after ?? DEFAULT_FAILOVER_DELAY,
    max_age: goal?.max_age ?? takeover?.max_age ?? defaultMaxAge(record),
  };
}

function defaultMaxAge(record: ProtectionFields): string {
  const minutes = intervalsOf(record).map((ms) => Math.ceil((DEFAULT_MAX_AGE.intervals * ms) / MINUTE_MS));
  return `${Math.max(DEFAULT_MAX_AGE.minutes, ...minutes)}m`;
}

/** With fewer Consul servers, losing one leaves no majority. A witness is a server too. */
export const MIN_SERVERS_FOR_FAILOVER = 3;

type ConsulMembers = readonly { server: boolean; state: string }[];

/** A failed server still belongs to the cluster, so that an outage never turns failover off. */
const countServers = (members: ConsulMembers): number =>
  members.filter(({ server, state }) => server && state !== 'left').length;

export const isTooSmallForFailover = (members: ConsulMembers): boolean =>
  countServers(members) < MIN_SERVERS_FOR_FAILOVER;

/** Describes a cluster that `isTooSmallForFailover`, for a warning or a notice. */
export function describeMissingMajority(members: ConsulMembers): { message: string; fix: string } {
  const servers = countServers(members);
  return {
    message: `Automatic failover is not possible with ${servers} Consul ${servers === 1 ? 'server' : 'servers'}: losing one leaves no majority.`,
    fix: 'Add a witness. See docs/guides/witness.md.',
  };
}

/** Warns if the app has automatic failover, and Consul would have no majority after a loss. */
export function majorityWarnings(
  { takeover }: Pick<ProtectionFields, 'takeover'>,
  members: ConsulMembers,
): Problem[] {
  if (!takeover || !isTooSmallForFailover(members)) return [];
  return [createWarning('failover-no-majority', describeMissingMajority(members))];
}

/**
 * Returns an app's goal after a request has chosen its slave. Declining the slave ends the
 * maintenance of the replica, and naming one afterwards resumes it.
 */
export function goalAfterSlaveChoice(
  record: ProtectionFields,
  { slave, noSlave }: { slave: string; noSlave: boolean },
): StoredProtectionGoal | undefined {
  const { protection_goal: goal } = record;
  if (!goal) return undefined;
  if (noSlave) return { ...goal, replica: false };
  return slave && protectionGoalOf(record).replica === 'none' ? { ...goal, replica: true } : goal;
}

/** The changes that a user has requested. Each is empty to keep the current value. */
export interface GoalChanges extends DurableChanges {
  /** `on` or `off`. */
  failover: string;
  /** `on` or `off`. Turning failover on implies `on`. */
  rebuild?: string;
  after?: string;
  maxAge?: string;
}

/** @throws CoveyError `invalid` */
export function changeProtectionGoal(
  { protection_goal: goal, takeover }: Pick<ProtectionFields, 'protection_goal' | 'takeover'>,
  { failover, rebuild, after, maxAge, ...others }: GoalChanges,
  isClusterTooSmall: boolean,
): StoredProtectionGoal {
  const isFailoverOn = parseSwitch('failover', failover);
  const { durable: current, ...unchanged } = goal ?? {};
  const durable = changeDurable(current, others);
  const changed = protectionGoalSchema.safeParse({
    ...unchanged,
    ...(durable && { durable }),
    replica: parseSwitch('rebuild', rebuild) ?? Boolean(isFailoverOn || goal?.replica),
    failover: isFailoverOn ?? goal?.failover ?? Boolean(takeover),
    suspended: isClusterTooSmall,
    ...(after && { after }),
    ...(maxAge && { max_age: maxAge }),
  });
  if (changed.success) return changed.data;
  throw new CoveyError('invalid', changed.error.issues.map(({ message }) => message).join(' '), {
    hint: 'Use values such as `--after 30s` and `--max-age 15m`.',
  });
}

function parseSwitch(field: string, value: string | undefined): boolean | undefined {
  if (!value) return undefined;
  if (value === 'on' || value === 'off') return value === 'on';
  throw new CoveyError('invalid', `The field \`${field}\` must be "on", "off" or empty.`);
}

/** Returns the locations of the data that exists only on the master, even if the app has a slave. */
export function unreplicatedDataOf(record: ProtectionFields): string[] {
  const { outside, unnamed } = record;
  const perNode = perNodeBtrfsVolumes(record);
  const locations = outside ? unreplicatedLocations(outside) : [];
  return [...locations.filter((each) => !perNode.includes(each)), ...(unnamed ?? [])];
}

/** Returns the fields of the API's `FailoverSettings`. */
export function describeFailover(record: ProtectionFields) {
  const { replica, failover, suspension = '' } = protectionGoalOf(record);
  const limits = failoverLimits({ takeover: automaticFailoverOf(record) });
  const intervals = intervalsOf(record).filter((ms) => ms > 0);
  // A snapshot set is replicated at the shortest interval of its volumes.
  const interval = appModelOf(record).usesSnapshotSets ? Math.min(...intervals) : Math.max(...intervals);
  const { strict, paths = [], except = [] } = record.protection_goal?.durable ?? {};
  const durable = strict ? 'strict' : 'on';
  return {
    automatic: failover === 'automatic',
    suspension,
    rebuild: replica === 'maintained',
    afterMs: limits?.after ?? 0,
    maxAgeMs: limits?.maxAge ?? 0,
    intervalMs: intervals.length === 0 ? 0 : interval,
    unreplicated: unreplicatedDataOf(record),
    followsWrites: appModelOf(record).usesSnapshotSets && interval === DEFAULT_SET_INTERVAL_MS,
    durable: strict === undefined ? '' : durable,
    durablePaths: paths,
    durableExcept: except,
  };
}
