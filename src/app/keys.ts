import type { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';

/** The app records, by app name. */
export const APP_PREFIX = 'app/';

/** A key under this prefix puts the app of that name into maintenance. Its value is ignored. */
export const MAINTENANCE_PREFIX = 'maintenance/';

/** Records when covey last changed a maintenance key. No app can have this name. */
export const MAINTENANCE_MARK = `${MAINTENANCE_PREFIX}.changed`;

/** Routes to the services of a Docker swarm, written by an operator as `swarm/<any name>`. */
export const SWARM_PREFIX = 'swarm/';

/** The journals of operations, by app name. */
export const JOURNAL_PREFIX = 'covey/journal/';

/** The cluster's root CA for internal certificates. Its private key is not in Consul. */
export const INTERNAL_ROOT_KEY = 'covey/internal-root';

/** The base domain, as plain text. A new app without a domain gets `NAME.BASE`. */
export const BASE_DOMAIN_KEY = 'covey/base-domain';

/** The other settings of `covey cluster config`. See `SettingsDocument`. */
export const CLUSTER_SETTINGS_KEY = 'covey/config';

/** Starts the names of the settings' secrets. `covey secret` and compose files cannot use such a name. */
export const SETTING_SECRET_PREFIX = '.config-';

/** The settings of the DNS zones, and the results of their last updates, by zone. */
export const DNS_PREFIX = 'covey/dns/';
export const DNS_ZONE_PREFIX = `${DNS_PREFIX}zones/`;
export const DNS_STATE_PREFIX = `${DNS_PREFIX}state/`;

/** The settings of the floating IP. */
export const FLOATING_IP_KEY = 'covey/floating-ip';

/** The leases of the floating IP's holder and of each DNS zone's writer. */
export const ROLE_LEASE_PREFIX = 'covey/role-leases/';

/** The nodes that a drain has withdrawn from DNS and from the floating IP, by node name. */
export const WITHDRAWN_PREFIX = 'covey/withdrawn/';

/** The peers' current and renewed certificates. A peer validates a renewed one before using it. */
export const CERTIFICATE_PREFIX = 'covey/certificates/';

/** The TLS state of each node's HAProxy, by node name. See `TlsAnnouncement`. */
export const PROXY_TLS_PREFIX = 'covey/proxy-tls/';

/** The app that has reserved each subnet for its proxy network, by the subnet's first address. */
export const PROXY_SUBNET_PREFIX = 'covey/proxy-subnets/';

/** The orders of wildcard certificates, by the domain after `*.`. They contain no private key. */
export const WILDCARD_ORDER_PREFIX = 'covey/wildcard-orders/';

/** The list of each app's releases, by app name. */
export const RELEASES_PREFIX = 'covey/releases/';

/** The history of each app, by app name. A peer watches these keys only while a client does. */
export const OPERATIONS_PREFIX = 'covey/history/';

/** The older entries of the histories. */
export const HISTORY_PAGE_PREFIX = 'covey/past/';

/** The last runs of each app's cron jobs, by app name. */
export const CRON_PREFIX = 'covey/cron/';

/** When the newer images of each app with a minimum age were first seen, by app name. */
export const IMAGE_AGE_PREFIX = 'covey/image-ages/';

/** Each node's lease on its apps with automatic failover, by node name. */
export const LEASE_PREFIX = 'covey/lease/';

/** The promise that an app's slave has all confirmed writes, by app name. See `durable-promise.ts`. */
export const DURABLE_PREFIX = 'covey/durable/';

/** The schedule and the last result of each app's failover tests, by app name. */
export const FAILOVER_TEST_PREFIX = 'covey/failover-tests/';

/** The last release of each app that has passed a rehearsal, by app name. See `RehearsedRelease`. */
export const REHEARSAL_PREFIX = 'covey/rehearsals/';

/** The cordoned nodes, by node name. See `Cordon`. */
export const CORDON_PREFIX = 'covey/cordons/';

/** The nodes that running first deploys have chosen. */
export const PLACEMENTS_KEY = 'covey/placements';

/** The request hold during an app's cutover, by app name. */
export const HOLD_PREFIX = 'covey/hold/';

/** An app's last known record or destroyed marker, by app name. See `KnownAppState`. */
export const LAST_KNOWN_PREFIX = 'covey/known/';

/** Users by name, and tokens by ID. See `src/access`. */
export const USER_PREFIX = 'covey/users/';
export const TOKEN_PREFIX = 'covey/tokens/';

/** The OpenID Connect account that each user name is bound to, by that name. See `Binding`. */
export const LOGIN_PREFIX = 'covey/logins/';

/** Written together with each new or changed binding, to serialize these writes across nodes. */
export const LOGIN_REVISION_KEY = 'covey/login-revision';

/** The changes to users, nodes and settings, in the format of an app's history. */
export const AUDIT_KEY = 'covey/audit';

/** The owner of a destroyed app. The key is the compose project, which identifies its leftovers. */
export const FORMER_OWNER_PREFIX = 'covey/left/';

/** The earlier names of destroyed apps, by which their backups are found. See `former-names.ts`. */
export const FORMER_NAMES_PREFIX = 'covey/former-names/';

/** The last records of destroyed apps that had restrictions. See `destroyed-record.ts`. */
export const DESTROYED_RECORD_PREFIX = 'covey/destroyed/';

/** The latest new release among a tenant's apps, by tenant name. Each new release changes it. */
export const TENANT_PREFIX = 'covey/tenants/';

/** The apps that follow their branch, by app name. See `Follow`. */
export const FOLLOW_PREFIX = 'covey/follow/';

/** The branches that were pushed to the cluster itself, by app name. See `PushedBranch`. */
export const PUSHED_PREFIX = 'covey/pushed/';

/**
 * The stored secrets, by app name and secret name. Long values continue under the second prefix.
 */
export const SECRET_PREFIX = 'covey/secrets/';
export const SECRET_REST_PREFIX = 'covey/secrets-rest/';

/**
 * The app name under which the cluster stores its own secrets and backups. It cannot collide with
 * an app, because every app name contains a dot.
 */
export const CLUSTER_APP_NAME = 'covey';

/** Identifies the key that encrypts the secrets. The key itself is not in Consul. */
export const SECRET_KEY = 'covey/secret-key';

/** The configuration of the backup store, without its secrets. */
export const BACKUP_STORE_KEY = 'covey/backup-store';

/** The results of each app's last backups, by app name. */
export const BACKUP_PREFIX = 'covey/backups/';

/** The results of verifying each app's backups, by app name. */
export const BACKUP_VERIFICATION_PREFIX = 'covey/backup-proofs/';

/** Results of the periodic tasks on the backup repository; the task's name follows. */
export const BACKUP_UPKEEP_PREFIX = 'covey/backup-upkeep/';

/** Held by the node that checks or prunes the backup repository. */
export const BACKUP_UPKEEP_LOCK = 'lock/backup-upkeep';

/**
 * Held by the node that verifies a backup. The restored copy needs disk space, so only one
 * verification runs in the cluster at a time.
 */
export const BACKUP_VERIFICATION_LOCK = 'lock/backup-proof';

/** The slots that limit the automatic rebuilds of replicas in the cluster, by number. */
export const REBUILD_LOCK_PREFIX = 'lock/replica-rebuild/';

/** Held while a future slave receives an app, so that it does not remove the release as a leftover. */
export const replicaCopyLockKey = (app: string, node: string): string => `lock/replica-copy/${node}/${app}`;

export const lockKey = (app: string): string => `lock/app/${app}`;

/**
 * Parses the JSON value of a key that only covey writes.
 * @throws CoveyError `invalid`, with the given hint
 */
export function parseKeyValue<T>(key: string, value: string, schema: z.ZodType<T>, hint: string): T {
  try {
    return schema.parse(JSON.parse(value));
  } catch (cause) {
    throw new CoveyError('invalid', `The Consul key ${key} has an invalid value.`, {
      cause,
      hint,
    });
  }
}
