export type { UpFeature } from './feature.ts';
export { upRule } from './rules.ts';
