export type { ResourcesFeature } from './feature.ts';
