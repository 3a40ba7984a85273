import type { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';

/** Where Consul has the records, by the app's name. */
export const APP_PREFIX = 'app/';

/** Where a key, whatever its value, puts the app of that name into maintenance. */
export const MAINTENANCE_PREFIX = 'maintenance/';

/** Where covey notes when it last changed one of these keys. No app has that name. */
export const MAINTENANCE_MARK = `${MAINTENANCE_PREFIX}.changed`;

/** Where an operator says what goes to services of a swarm: `swarm/<any name>`. */
export const SWARM_PREFIX = 'swarm/';

/** Where the journals of operations are, by the app's name. */
export const JOURNAL_PREFIX = 'covey/journal/';

/** The cluster's root of internal certificates. Its key is not in Consul. */
export const INTERNAL_ROOT_KEY = 'covey/internal-root';

/** Certificates of the nodes' peers, and renewed ones: they are checked, see `renewalOf`. */
export const CERTIFICATE_PREFIX = 'covey/certificates/';

/** Consul's keys of what is kept of releases, each followed by the app's name. */
export const RELEASES_PREFIX = 'covey/releases/';

/** The history of each app, by its name. Peers follow it only while somebody watches. */
export const OPERATIONS_PREFIX = 'covey/history/';

/** When the commands of an app last ran that run by the clock; its name follows. */
export const CRON_PREFIX = 'covey/cron/';

/** Each node's lease on the apps that others may take over by themselves, by its name. */
export const LEASE_PREFIX = 'covey/lease/';

/** Where the requests of an app wait while it is stopped for its cutover; its name follows. */
export const HOLD_PREFIX = 'covey/hold/';

/** What nodes know of an app that its record does not say; its name follows. See `Known`. */
export const KNOWN_PREFIX = 'covey/known/';

/** Who may do what, by name, and the tokens of programs, by id. See `access`. */
export const USER_PREFIX = 'covey/users/';
export const TOKEN_PREFIX = 'covey/tokens/';

/** The OpenID Connect account that each user name is bound to, by that name. See `Binding`. */
export const LOGIN_PREFIX = 'covey/logins/';

/** Written together with each new or changed binding, to serialize these writes across nodes. */
export const LOGIN_REVISION_KEY = 'covey/login-revision';

/** Whose a destroyed app was, by its compose project, since what it has left is found by that. */
export const LEFT_PREFIX = 'covey/left/';

/** The last new release of a tenant's apps, by his name: it changes with each of them. */
export const TENANT_PREFIX = 'covey/tenants/';

/** The apps that follow their branch, by their name. See `Follow`. */
export const FOLLOW_PREFIX = 'covey/follow/';

/** What was pushed to the cluster itself, by the app's name. See `Pushed`. */
export const PUSHED_PREFIX = 'covey/pushed/';

/** What is kept of each secret, by the app's name and its own; and the rest of long ones. */
export const SECRET_PREFIX = 'covey/secrets/';
export const SECRET_REST_PREFIX = 'covey/secrets-rest/';

/** Which key the secrets are encrypted by. The key itself is not in Consul. */
export const SECRET_KEY = 'covey/secret-key';

/** Where backups go, but for what is secret of it. */
export const BACKUP_STORE_KEY = 'covey/backup-store';

/** How the last backups of each app went; its name follows. */
export const BACKUP_PREFIX = 'covey/backups/';

/** How it went to prove the backups of each app; its name follows. */
export const PROOF_PREFIX = 'covey/backup-proofs/';

/** Results of the periodic tasks on the backup repository; the task's name follows. */
export const BACKUP_UPKEEP_PREFIX = 'covey/backup-upkeep/';

/** Held by the node that checks or prunes the backup repository. */
export const BACKUP_UPKEEP_LOCK = 'lock/backup-upkeep';

/** Who has it proves a backup: a copy takes room, so there is one in the whole cluster. */
export const PROOF_LOCK = 'lock/backup-proof';

export const lockKey = (app: string): string => `lock/app/${app}`;

/**
 * The value of a key that covey alone writes.
 * @throws CoveyError `invalid` with the hint
 */
export function readKey<T>(key: string, value: string, schema: z.ZodType<T>, hint: string): T {
  try {
    return schema.parse(JSON.parse(value));
  } catch (cause) {
    throw new CoveyError('invalid', `The Consul key ${key} has an invalid value.`, {
      cause,
      hint,
    });
  }
}
