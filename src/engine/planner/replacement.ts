// Chooses how a deploy replaces the running release, and adds the steps of that choice.

import type { PlanBuilder, ReleaseSources } from '../plan.ts';
import { addRollingUpdate } from './balanced.ts';
import type { DeployBase, DeployInput, RollingUpdateInput } from './deploy-input.ts';
import { addFullReplacement } from './full-replacement.ts';
import { findNodeRoles, type NodeRoles } from './node-roles.ts';
import { addDetach, addPartialDeploy, groupServices, type PartialDeploy } from './partial.ts';
import { decideStartFirst, type StartFirstDecision } from './replacement-rules.ts';
import { addRetire, addStartFirst, type StartFirstDeploy } from './start-first.ts';

type ReplacementKind =
  /** Only the changed services are replaced. They may start first. */
  | ({ kind: 'some-services' } & PartialDeploy)
  /** The new containers start next to the old ones, and nothing stops before the commit. */
  | { kind: 'start-first'; startFirst: StartFirstDeploy }
  /** The nodes are updated one at a time. On the master, everything is replaced. */
  | { kind: 'several-nodes'; roles: NodeRoles }
  /** The app stops, and starts again. First deploys, moves and failovers are of this kind too. */
  | { kind: 'everything' };

export type Replacement = ReplacementKind & StartFirstDecision;

/** Returns the first kind of replacement that the deploy qualifies for. */
export function chooseReplacement(input: DeployInput): Replacement {
  const { existing, comparison } = input;
  const compared = comparison && 'services' in comparison ? groupServices(comparison.services) : undefined;
  const decision = decideStartFirst(input, compared);
  const { startFirst } = decision;
  if (existing && compared) return { ...decision, kind: 'some-services', before: existing, ...compared };
  if (startFirst) return { kind: 'start-first', startFirst };
  const roles = findNodeRoles(input);
  return roles ? { ...decision, kind: 'several-nodes', roles } : { ...decision, kind: 'everything' };
}

/**
 * Adds the steps up to the commit. Returns the source of the previous release's snapshots.
 * @param built the ID of the step that gets the images on the master
 */
export function addReplacement(
  steps: PlanBuilder,
  input: RollingUpdateInput,
  replacement: Replacement,
  built: string,
): ReleaseSources['data'] {
  switch (replacement.kind) {
    case 'some-services':
      return addPartialDeploy(steps, input, replacement);
    case 'start-first':
      return addStartFirst(steps, input, replacement.startFirst);
    case 'several-nodes':
      return addRollingUpdate(steps, input, replacement.roles, built);
    case 'everything':
      return addFullReplacement(steps, input);
  }
}

/** Adds the steps that can run only once no node routes requests to the previous release. */
export function addReplacementEnd(steps: PlanBuilder, input: DeployBase, replacement: Replacement): void {
  if (replacement.startFirst) addRetire(steps, input, replacement.startFirst);
  if (replacement.kind === 'some-services') addDetach(steps, input, replacement);
}
