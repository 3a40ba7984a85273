export { type AuthenticateDelegator, automaticCallerFor } from './automatic-caller.ts';
export type { AccessFeature } from './feature.ts';
export { assertSiteUsersSupported, type ListPeers } from './node-support.ts';
