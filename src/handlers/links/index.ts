export type { LinksFeature } from './feature.ts';
