// The settings that decide where an app runs, and what happens if its master is lost.

import { z } from 'zod';
import { formatInterval } from '../../lib/durations.ts';
import { CoveyError } from '../../lib/errors.ts';
import { readJson } from '../../lib/json.ts';
import { volumeCoOwners } from '../claims.ts';
import { refineWith } from '../definition/refine.ts';
import { takeoverSchema } from '../definition/takeover.ts';
import { durableSchema } from '../durable.ts';
import {
  failoverTestSchedule,
  ownFailoverTest,
  parseTestInterval,
  withTestInterval,
} from '../failover-test.ts';
import { intendedNodesOf } from '../intended-nodes.ts';
import { FAILOVER_TEST_PREFIX } from '../keys.ts';
import { appModelOf } from '../model.ts';
import { changeProtectionGoal, type GoalChanges, protectionGoalOf } from '../protection-goal.ts';
import { deployCommandOf } from '../suggested-commands.ts';
import { type AppState, defineSetting, unlessEmpty, withFields } from './row.ts';

/**
 * Returns the state with another protection goal.
 * @throws CoveyError `invalid`, or `refused` if the app cannot have that protection
 */
export function withGoal(state: AppState, changes: GoalChanges, isClusterTooSmall: boolean): AppState {
  const { name, record, apps } = state;
  if (record.commit === undefined)
    throw new CoveyError(
      'refused',
      `The running commit of ${name} is unknown, because another program wrote its record.`,
      {
        hint: `Deploy the app once with \`${deployCommandOf(record)}\`, which records the commit.`,
      },
    );
  const goal = changeProtectionGoal(record, changes, isClusterTooSmall);
  // Two owners of a volume could fail over to different slaves, and each write to its own copy.
  const others = changes.failover === 'on' ? volumeCoOwners(name, apps) : [];
  if (others.length > 0)
    throw new CoveyError(
      'refused',
      `${name} cannot fail over automatically, because one of its volumes also belongs to ${others.join(', ')}.`,
      { hint: 'Give the volume one owner. See docs/reference/apps.md, "Sharing volumes and networks".' },
    );
  if (changes.durable && goal.durable && !appModelOf(record).usesSnapshotSets)
    throw new CoveyError(
      'refused',
      `${name} cannot have durable writes, because it is not from \`covey up\`.`,
      {
        hint: `Run \`covey app adopt ${name}\` first.`,
      },
    );
  return withFields(state, { protection_goal: goal });
}

const hasDeclinedReplica = ({ record }: AppState): boolean => protectionGoalOf(record).replica === 'none';

const rebuildsByDefault = (state: AppState, isAutomatic: boolean): boolean =>
  appModelOf(state.record).isPlacedByCovey ? !hasDeclinedReplica(state) : isAutomatic;

const switchOf = (isOn: boolean): string => (isOn ? 'on' : 'off');

const testStateOf = ({ keys, record }: AppState) =>
  ownFailoverTest(readJson(keys[FAILOVER_TEST_PREFIX] ?? '', failoverTestSchedule), record);

export const FAILOVER_ROWS = {
  master: defineSetting({
    help: 'The node that runs the app. A failover does not change this setting.',
    example: 'node1',
    guide: 'placement',
    lifetime: 'release',
    compose: 'first-deploy',
    flag: ['--master <node>', 'run the app on this node (default: chosen by covey)'],
    schema: z.string().min(1),
    read: ({ record }) => intendedNodesOf(record).master,
    write: (state, master = state.record.master) =>
      master === state.record.master ? state : withFields(state, { master, intended_nodes: null }),
  }),
  replica: defineSetting({
    help: 'The node that stores the replica, or `false` for none. A rebuild does not change this setting.',
    example: 'node2',
    guide: 'placement',
    lifetime: 'release',
    compose: 'first-deploy',
    flag: ['--replica <node>', 'replicate the data to this node (default: chosen by covey)'],
    schema: z.union([z.string().min(1), z.literal(false)], { error: 'must be the name of a node, or false' }),
    read: (state) => (hasDeclinedReplica(state) ? false : (intendedNodesOf(state.record).slave ?? undefined)),
    write: (state, replica) => {
      const { slave, protection_goal: goal } = state.record;
      if (replica === undefined || replica === slave) return state;
      const nodes = { slave: replica || null, slave_lost: false, intended_nodes: null };
      return withFields(state, {
        ...nodes,
        protection_goal: goal && { ...goal, replica: replica !== false },
      });
    },
  }),
  failover: defineSetting({
    help: 'Whether the replica takes over automatically if the master is lost, or a mapping of options.',
    example: '{ after: 30s, max-age: 1h }',
    guide: 'failover',
    lifetime: 'app',
    compose: 'merged',
    flag: ['--failover', 'fail over automatically if the master is lost (default for a new app)'],
    fields: ['protection_goal'],
    isCopied: true,
    schema: z.union([
      z.boolean(),
      z.strictObject({
        automatic: z.boolean().optional().describe('False to fail over only on request.'),
        after: takeoverSchema.shape.after.optional().describe('How long the master must be lost.'),
        'max-age': takeoverSchema.shape.max_age.optional().describe('The maximum age of the replica.'),
        rebuild: z.boolean().optional().describe('Whether covey replaces a missing replica.'),
      }),
    ]),
    fallback: ({ record }) => appModelOf(record).isPlacedByCovey || Boolean(record.takeover),
    read: (state) => {
      const { protection_goal: goal, takeover } = state.record;
      const { failover = Boolean(takeover), replica: rebuild = false, after, max_age: maxAge } = goal ?? {};
      const options = unlessEmpty({
        ...(after && { after }),
        ...(maxAge && { 'max-age': maxAge }),
        ...(goal && rebuild !== rebuildsByDefault(state, failover) && { rebuild }),
      });
      return options ? { ...(!failover && { automatic: false }), ...options } : failover;
    },
    write: (state, value = true, { isClusterTooSmall }) => {
      const options = typeof value === 'boolean' ? { automatic: value } : value;
      const { automatic = true, rebuild = rebuildsByDefault(state, automatic), after = '' } = options;
      const { protection_goal: goal } = state.record;
      const reset = withFields(state, {
        protection_goal: goal && { ...goal, after: undefined, max_age: undefined },
      });
      const changes = { failover: switchOf(automatic), rebuild: switchOf(rebuild), after };
      return withGoal(reset, { ...changes, maxAge: options['max-age'] ?? '' }, isClusterTooSmall);
    },
  }),
  durable: defineSetting({
    help: 'Whether a writing request is confirmed only after the replica has its data, or a mapping of options.',
    example: '{ strict: true, except: [/search] }',
    guide: 'durable',
    lifetime: 'app',
    compose: 'merged',
    flag: ['--durable', 'confirm a writing request only after the replica has its data'],
    fields: ['protection_goal'],
    isCopied: true,
    schema: z.union([z.boolean(), durableSchema.partial().strict()]),
    fallback: () => false,
    read: ({ record }) => {
      const { strict, paths = [], except = [] } = record.protection_goal?.durable ?? {};
      const options = {
        ...(strict && { strict }),
        ...(paths.length > 0 && { paths }),
        ...(except.length > 0 && { except }),
      };
      return unlessEmpty(options) ?? strict !== undefined;
    },
    write: (state, value = false, { isClusterTooSmall }) => {
      const { strict = false, paths = [], except = [] } = typeof value === 'object' ? value : {};
      const durable = strict ? 'strict' : switchOf(value !== false);
      const changes = { failover: '', durable, durablePaths: paths, durableExcept: except };
      return withGoal(state, changes, isClusterTooSmall);
    },
  }),
  'failover-test': defineSetting({
    help: 'The interval between scheduled failover tests, or "off".',
    example: '7d',
    guide: 'test-failover',
    lifetime: 'app',
    compose: 'merged',
    keyPrefix: FAILOVER_TEST_PREFIX,
    schema: z.string().superRefine(refineWith(parseTestInterval)),
    fallback: () => 'off',
    read: (state) => formatInterval(testStateOf(state).schedule?.every ?? 0),
    write: (state, every = 'off', { now }) => {
      const changed = withTestInterval(testStateOf(state), parseTestInterval(every), now);
      const value = JSON.stringify({ ...changed, created_at: state.record.created_at });
      return { ...state, keys: { ...state.keys, [FAILOVER_TEST_PREFIX]: value } };
    },
  }),
};
