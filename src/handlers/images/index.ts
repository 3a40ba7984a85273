export type { ImagesFeature } from './feature.ts';
export { type FindChangedTemplates, queryAppImages } from './outdated-handlers.ts';
export type { RunScheduledUpdate } from './scheduled-update.ts';
