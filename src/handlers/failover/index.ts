export type { FailoverFeature } from './feature.ts';
export { CLOCK_TOLERANCE_MS, failoverSituationOf, replicaAgeOf } from './readiness.ts';
export { type FailoverTestStates, failoverTestRows } from './test-state.ts';
