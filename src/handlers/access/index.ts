export { type AuthenticateDelegator, automaticCallerFor } from './automatic-caller.ts';
export type { AccessFeature } from './feature.ts';
