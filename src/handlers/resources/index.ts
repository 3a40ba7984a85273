export type { ResourcesFeature } from './feature.ts';
export type { AppUsage } from './meter.ts';
