import { CRON_PREFIX, FOLLOW_PREFIX, MAINTENANCE_PREFIX } from '../../src/app/keys.ts';

/** The features' per-app keys, as a peer passes them to the engine. */
export const APP_KEY_PREFIXES = [MAINTENANCE_PREFIX, CRON_PREFIX, FOLLOW_PREFIX];
