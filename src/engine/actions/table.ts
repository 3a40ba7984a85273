import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import type { ActionDeps, ActionOptions } from './action.ts';
import { admit } from './admit.ts';
import { balance } from './balance.ts';
import { clear } from './clear.ts';
import { command } from './command.ts';
import { inside, script, start, stop } from './containers.ts';
import { acknowledge, commit, fence, hold, maintenance, unlock } from './coordinator.ts';
import { create } from './create.ts';
import { drain } from './drain.ts';
import { fetch } from './fetch.ts';
import { health } from './health.ts';
import { build, prune, retain } from './images.ts';
import { importVolumes } from './import-volumes.ts';
import { inspect } from './inspect.ts';
import type { CoordinatorKind, NodeKind } from './kind.ts';
import { adopt, clone, restore } from './restore.ts';
import { certificates, check, register } from './routes.ts';
import { drop, expect, send } from './send.ts';
import { keep, promote, snapshot } from './snapshots.ts';
import { retire, standIn, startFirst } from './start-first.ts';
import { survey } from './survey.ts';

const ofReleases = [fetch, inspect, survey, build, prune, retain, check, certificates, register] as const;
const ofContainers = [stop, create, start, script, command, health, drain, balance, clear] as const;
const startedFirst = [startFirst, standIn, retire] as const;
const ofTenants = [admit, inside] as const;
const ofVolumes = [
  snapshot,
  keep,
  restore,
  promote,
  clone,
  send,
  expect,
  drop,
  adopt,
  importVolumes,
] as const;
const ofCoordinators = [hold, maintenance, fence, unlock, commit, acknowledge] as const;

/** All kinds of steps. */
export const kinds = [
  ...ofReleases,
  ...ofContainers,
  ...startedFirst,
  ...ofTenants,
  ...ofVolumes,
  ...ofCoordinators,
] as const;

const [first, ...others] = kinds;

export const actionSchema = z.discriminatedUnion('kind', [
  first.schema,
  ...others.map(({ schema }) => schema),
]);

type Action = z.output<typeof actionSchema>;

const byName = new Map<string, unknown>(kinds.map((kind) => [kind.schema.shape.kind.value, kind]));

/** What there is to know of the kind of an action. */
export function kindOf({ kind }: Pick<Action, 'kind'>): NodeKind<Action> | CoordinatorKind<Action> {
  // An action is of the type that its kind takes, which the types cannot follow through a lookup.
  return byName.get(kind) as NodeKind<Action> | CoordinatorKind<Action>;
}

/** Does actions on this node. */
export interface NodeActions {
  run(action: Action, options: ActionOptions): Promise<unknown>;
  undo(action: Action, result: unknown, options: ActionOptions): Promise<unknown>;
}

export function createActions(deps: ActionDeps): NodeActions {
  const find = (action: Action): NodeKind<Action> => {
    const kind = kindOf(action);
    if (kind.by === 'node') return kind;
    throw new CoveyError('internal', `The ${action.kind} step must run on the coordinator, not on a node.`);
  };
  return {
    run: async (action, options) => find(action).run(deps, action, options),
    undo: async (action, result, options) => find(action).undo?.(deps, action, result, options),
  };
}
