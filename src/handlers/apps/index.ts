export { failOverAutomatically } from './deploy/automatic-failover.ts';
export { deployRelease } from './deploy/deploy-release.ts';
export type { DeployDeps, ReleaseSpec } from './deploy/stages.ts';
export type { AppsFeature } from './feature.ts';
export { deployOrRehearse } from './rehearsal/deploy-or-rehearse.ts';
export { changeReplica } from './replica/change.ts';
export { deployRule, migrateTargets } from './rules.ts';
export type { ReadReleaseNeeds } from './standby/release-needs.ts';
export { checkProposedSlave, chooseWithReadySlave } from './standby/slave-check.ts';
