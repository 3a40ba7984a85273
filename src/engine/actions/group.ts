import type { Compose } from '../../docker/compose/compose.ts';
import type { ActionSchema, NodeStepKind } from './kind.ts';

/** Step kinds, together with the dependencies that they run with on this node. */
export interface BoundSteps {
  kinds: readonly object[];
  deps: unknown;
  /** Set if the steps quote the output of a release. See `withRedactedOutput`. */
  redactorOf?: Compose['redactor'];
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

/** Groups step kinds that are bound to the same dependencies. */
export function stepGroup<Kinds extends readonly AnyNodeKind[]>(
  ...kinds: Kinds
): { kinds: Kinds; bind: (deps: DepsOf<Kinds>) => BoundSteps } {
  return { kinds, bind: (deps) => ({ kinds, deps }) };
}
