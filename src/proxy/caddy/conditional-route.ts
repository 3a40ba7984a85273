/** A route that applies only to the requests that satisfy one of its matcher sets. */
export interface ConditionalRoute {
  readonly match: readonly [object, ...object[]];
  readonly handle: readonly object[];
}
