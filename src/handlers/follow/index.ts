export { DISRUPTIVE_STEP_ID, TRANSIENT_DEPLOY_ERRORS } from './branch-poll-jobs.ts';
export type { FollowFeature } from './feature.ts';
export { loadFollow, skipCommit } from './follow.ts';
export { followProblems, toFollowingMessage } from './problems.ts';
export { isStoppedByUser } from './stopped.ts';
