export type { StatusFeature } from './feature.ts';
export { clusterHealth, hasLostSlave } from './outages.ts';
export type { ProblemTimes } from './problem-times.ts';
