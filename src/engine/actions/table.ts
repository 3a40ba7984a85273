import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import type { ActionOptions } from './action.ts';
import { admit } from './admit.ts';
import { balance } from './balance.ts';
import { clear } from './clear.ts';
import { command } from './command.ts';
import { inside, script, start, stop } from './containers.ts';
import { acknowledge, commit, fence, hold, maintenance, unlock } from './coordinator.ts';
import { create } from './create.ts';
import { drain } from './drain.ts';
import { fetch } from './fetch.ts';
import { type BoundSteps, stepGroup } from './group.ts';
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

export const releaseSteps = stepGroup(fetch, inspect);
export const surveySteps = stepGroup(survey);
export const imageSteps = stepGroup(build, prune, retain);
export const containerSteps = stepGroup(stop, create, start, startFirst, script, inside, command, health);
export const proxySteps = stepGroup(check, drain, balance, standIn, retire);
export const certificateSteps = stepGroup(certificates);
export const registrationSteps = stepGroup(register);
export const tenantSteps = stepGroup(admit);
export const volumeSteps = stepGroup(snapshot, keep, restore, promote, clone, adopt, importVolumes);
export const transferSteps = stepGroup(send, expect, drop);
export const cleanupSteps = stepGroup(clear);

/** All step kinds. The last six run on the coordinator. */
export const kinds = [
  ...releaseSteps.kinds,
  ...surveySteps.kinds,
  ...imageSteps.kinds,
  ...containerSteps.kinds,
  ...proxySteps.kinds,
  ...certificateSteps.kinds,
  ...registrationSteps.kinds,
  ...tenantSteps.kinds,
  ...volumeSteps.kinds,
  ...transferSteps.kinds,
  ...cleanupSteps.kinds,
  hold,
  maintenance,
  fence,
  unlock,
  commit,
  acknowledge,
] as const;

const [first, ...others] = kinds;

export const actionSchema = z.discriminatedUnion('kind', [
  first.schema,
  ...others.map(({ schema }) => schema),
]);

type Action = z.output<typeof actionSchema>;

const byName = new Map<string, unknown>(kinds.map((kind) => [kind.schema.shape.kind.value, kind]));

/** Returns the definition of an action's kind. */
export function kindOf({ kind }: Pick<Action, 'kind'>): NodeKind<Action> | CoordinatorKind<Action> {
  // The lookup by name loses the link between a kind and the type of its action.
  return byName.get(kind) as NodeKind<Action> | CoordinatorKind<Action>;
}

/** Runs and undoes actions on this node. */
export interface NodeActions {
  run(action: Action, options: ActionOptions): Promise<unknown>;
  undo(action: Action, result: unknown, options: ActionOptions): Promise<unknown>;
}

/** @throws CoveyError `internal` if a step kind that runs on nodes is missing from `groups` */
export function createActions(groups: readonly BoundSteps[]): NodeActions {
  const depsOf = new Map(groups.flatMap(({ kinds, deps }) => kinds.map((kind) => [kind, deps] as const)));
  const unbound = kinds.find((kind) => kind.by === 'node' && !depsOf.has(kind));
  if (unbound)
    throw new CoveyError('internal', `The ${unbound.schema.shape.kind.value} step has no dependencies.`);
  const find = (action: Action): NodeKind<Action> => {
    const kind = kindOf(action);
    if (kind.by === 'node') return kind;
    throw new CoveyError('internal', `The ${action.kind} step must run on the coordinator, not on a node.`);
  };
  return {
    run: async (action, options) => find(action).run(depsOf.get(kindOf(action)), action, options),
    undo: async (action, result, options) =>
      find(action).undo?.(depsOf.get(kindOf(action)), action, result, options),
  };
}
