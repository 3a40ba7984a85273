import type { ActionSchema, NodeStepKind } from './kind.ts';

/** Step kinds, together with the dependencies that they run with on this node. */
export interface BoundSteps {
  kinds: readonly object[];
  deps: unknown;
}

/** Step kinds that are bound to the same dependencies. */
interface StepGroup<Kinds extends readonly AnyNodeKind[]> {
  kinds: Kinds;
  bind: (deps: DepsOf<Kinds>) => BoundSteps;
}

type AnyNodeKind = { schema: ActionSchema; run: NodeStepKind<never, never>['run'] };

/** The intersection of the dependencies that the kinds declare. */
type DepsOf<Kinds extends readonly AnyNodeKind[]> = Kinds[number]['run'] extends (
  deps: infer Deps,
  action: never,
  options: never,
) => unknown
  ? Deps
  : never;

export function stepGroup<Kinds extends readonly AnyNodeKind[]>(...kinds: Kinds): StepGroup<Kinds> {
  return { kinds, bind: (deps) => ({ kinds, deps }) };
}
