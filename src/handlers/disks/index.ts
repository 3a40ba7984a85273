export type { DisksFeature } from './feature.ts';
export type { NodeDiskState } from './state.ts';
