import { join } from 'node:path';

/** The file exists while a recovery of the cluster excludes this node. It contains the reason. */
export const exclusionFile = (stateDir: string): string => join(stateDir, 'excluded');

/** `covey cluster rejoin` creates this file, because the peer of an excluded node serves no API. */
export const rejoinRequestFile = (stateDir: string): string => join(stateDir, 'rejoin-requested');
