import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { releaseDirectoryName } from '../lib/release-names.ts';
import { backupSchema } from './definition/backup.ts';
import { balancedSchema } from './definition/balanced.ts';
import { cronSchema, updateSchema } from './definition/cron.ts';
import { followingSchema } from './definition/following.ts';
import { scheduleSchema } from './definition/schedules.ts';
import { takeoverSchema } from './definition/takeover.ts';
import { appLinkSchema } from './links.ts';
import { outsideSchema } from './outside-resources.ts';
import { previewSchema } from './preview.ts';
import { containerPortSchema, portRuleSchema, protectionRuleSchema } from './protection.ts';
import { protectionGoalSchema } from './protection-goal.ts';
import { appSettingsSchema } from './settings/settings.ts';
import { updateOverridesSchema } from './update-schedule.ts';

/** Keys in a record must be plain identifiers (`-` is allowed), for the sake of older readers. */
const text = z.string();

const orEmpty = <T extends z.ZodType>(values: T) =>
  z
    .record(text, values)
    .nullish()
    .transform((value) => value ?? {});

/**
 * The value of `app/<name>` in Consul. The field names come from the original handler. Unknown
 * fields are preserved.
 */
export const recordSchema = z.looseObject({
  repo_url: text.min(1),
  branch: text.min(1),
  master: text.min(1),
  slave: text.nullish().transform((slave) => slave || null),
  /** True after a takeover left the app without a slave, until a deploy names or declines one. */
  slave_lost: z.boolean().nullish(),
  /** Set after a failover or the rebuild of a replica. Read it with `intendedNodesOf`. */
  intended_nodes: z.looseObject({ master: text, slave: text.nullable() }).nullish(),
  /** The ID of the last request that changed only the slave or the protection goal. */
  replica_request_id: text.nullish(),
  /** Set by `covey up` and `covey failover on|off`. Read it with `protectionGoalOf`. */
  protection_goal: protectionGoalSchema.nullish(),
  ip: text.default(''),
  /** Missing in old records, whose directory is `/deploy/<name>@<deploy_date>`. */
  deploy_id: text.optional(),
  previous_deploy_id: text.nullish(),
  deploy_date: text.default(''),
  /** host[:port] of every site address. */
  domains: z.array(text).default([]),
  /** Comma-separated site addresses. */
  urls: text.default(''),
  caddyfile: text.default(''),
  /** The app's HAPROXY, merged across its services, with `ct` filled in. */
  haproxy: orEmpty(z.unknown()),
  /** Service -> name of its container. */
  ct: orEmpty(text),
  /** The release's routes as data. Read them with `routesOf`, which ignores invalid and outdated ones. */
  routes: z.unknown().optional(),
  /** Full names of the replicated volumes. */
  volumes: z
    .array(text)
    .nullish()
    .transform((value) => value ?? []),
  /** The schedules of volumes that have schedule labels. All other volumes use the defaults. */
  schedules: z.array(scheduleSchema).nullish(),
  /** The compose file's `x-covey.takeover`. `automaticFailoverOf` returns the settings in effect. */
  takeover: takeoverSchema.nullish(),
  /** The cron jobs, which run on the master. Absent or null if there are none. */
  cron: z.array(cronSchema).nullish(),
  /** The compose file's `x-covey.update`. `updateScheduleOf` returns the schedule in effect. */
  update: updateSchema.nullish(),
  /** Set by `covey app update --schedule`. Deploys and rollbacks carry the field over. */
  update_overrides: updateOverridesSchema.nullish(),
  /** The follow options from the compose file. Absent or null if it has none. */
  follow: followingSchema.nullish(),
  /**
   * The user who requested the release. Scheduled updates and automatic deploys run as this user.
   */
  deployed_by: z.looseObject({ name: text, role: text, from_groups: z.boolean().optional() }).nullish(),
  /** The backup settings. If absent or null, the cluster's settings apply. */
  backup: backupSchema.nullish(),
  /** The multi-node services and their nodes. If absent, all services run on the master. */
  balanced: balancedSchema.nullish(),
  /** URLs that are checked besides the site addresses (CONSUL_CHECK_URLS). */
  check_urls: z.array(text).nullish(),
  /** The text of the app's `service.json`. It is a string because its keys are arbitrary. */
  service_json: text.nullish(),
  /** Increases with each record of the app (see `nextRevision`). Version 0.1.0 wrote none. */
  revision: z.number().optional(),
  /** The app's resources outside its compose project. Absent in records of older versions. */
  outside: outsideSchema.nullish(),
  /**
   * The anonymous volumes that contain data, as `service:/path`. Absent if they were not checked.
   */
  unnamed: z.array(text).nullish(),
  /**
   * The secrets that the app uses, with their services. Absent in older records, which use none.
   */
  secrets: z.array(z.looseObject({ name: text, services: z.array(text) })).nullish(),
  /** The same for variables declared without a value, which secrets may supply. */
  variables: z.array(z.looseObject({ name: text, services: z.array(text) })).nullish(),
  /** The release's commit. Missing in records that the original handler wrote. */
  commit: text.optional(),
  /** The tenant who owns the app. If absent, the app belongs to the operators. */
  owner: text.nullish(),
  /** For a tenant's app, the maximum CPUs and memory (in bytes) that its services may use. */
  takes: z.looseObject({ cpus: z.number(), memory: z.number() }).nullish(),
  /** Set if the app is a preview of another app. */
  trial: previewSchema.nullish(),
  /** The sites that are not public. Deploys and rollbacks carry the field over. */
  protection: z.array(protectionRuleSchema).nullish(),
  /** The ports that admit only some addresses. It is carried over like `protection`. */
  port_protection: z.array(portRuleSchema).nullish(),
  /** The container ports that were closed when they were last in the compose file. They stay closed. */
  closed_ports: z.array(containerPortSchema).nullish(),
  /** The closed ports on the host network that have lost their site. See `closedHostPortsOf`. */
  former_host_ports: z
    .array(z.looseObject({ service: z.string(), port: z.int().min(1).max(65_535) }))
    .nullish(),
  /** The ports of other apps that this app may reach. Deploys and rollbacks carry the field over. */
  links: z.array(appLinkSchema).nullish(),
  /** The settings `block`, `rate-limits` and `concurrency`. */
  blocks: z.array(text).nullish(),
  rate_limits: z.record(text, text).nullish(),
  concurrency: z.int().positive().nullish(),
  /** The settings under the release's `x-covey`, without secret values. See `withDeclared`. */
  declared: z.record(text, z.unknown()).nullish(),
  /** Set if `covey up` created the app or `covey app adopt` converted it. */
  settings: appSettingsSchema.nullish(),
  /**
   * Set by `covey stop`, or with `until_up` by `covey up --no-start`. Without `services`, the whole app
   * is stopped. `at` is in Unix milliseconds.
   */
  stopped: z
    .looseObject({
      services: z.array(text).optional(),
      by: text,
      at: z.number(),
      until_up: z.boolean().optional(),
    })
    .nullish(),
  /** Set until `covey app import` has copied all data. `source` is `USER@HOST:DIRECTORY`. */
  importing: z.looseObject({ source: text, rehearsal: z.boolean().optional() }).nullish(),
  /** The app's earlier names, oldest first. `until` is the time of the rename in Unix milliseconds. */
  former_names: z.array(z.looseObject({ name: text, until: z.number() })).nullish(),
  /** The last repositories and branches that identified the app before `covey app source` changed them. */
  former_sources: z.array(z.looseObject({ repo: text, branch: text })).nullish(),
  /** Set if the app was created from the backup of this other app. A user has then chosen its name. */
  restored_from: text.nullish(),
  /** IDs of the warnings that the last `Up` reported in its plan, and that the CLI showed for its upload. */
  accepted_warnings: z.looseObject({ plan: z.array(text), upload: z.array(text) }).nullish(),
  /** When the app's first record was committed, in Unix milliseconds. Version 0.3.0 wrote none. */
  created_at: z.number().nullish(),
  /** If the app was restored from its backup: the periods in which it existed until that backup. */
  continues: z.array(z.looseObject({ from: z.number(), until: z.number() })).nullish(),
  /** For volumes that an earlier app had too, the date of its last snapshot in Unix milliseconds. */
  earlier_data: z.array(z.looseObject({ volume: text, until: z.number() })).nullish(),
  /**
   * The volumes with a converted database, each with the deploy that last converted it. Those into which a deploy
   * has merged other volumes are listed too, with the time of its commit in Unix milliseconds.
   */
  conversions: z
    .array(z.looseObject({ volume: text, deploy_id: text, merged_at: z.number().nullish() }))
    .nullish(),
  /** The volumes among `volumes` that store a writable mount of code. Earlier releases had it in their directories. */
  code_volumes: z.array(text).nullish(),
  /** The last migration into the app: the request ID, the source app and the time (UTC). */
  migrated: z.looseObject({ id: text, source: text, date: text }).nullish(),
});

export type AppRecord = z.output<typeof recordSchema>;

/** An app's name and record. */
export interface NamedRecord {
  name: string;
  record: AppRecord;
}

export function siteUrls({ urls }: Pick<AppRecord, 'urls'>): string[] {
  return urls
    .split(',')
    .map((url) => url.trim())
    .filter((url) => url !== '');
}

/**
 * Parses a record. Accepts the raw control characters that the original handler wrote.
 * @throws CoveyError `invalid`, naming all invalid fields
 */
export function parseRecord(name: string, value: string): AppRecord {
  let json: unknown;
  try {
    json = JSON.parse(escapeControls(value));
  } catch (cause) {
    throw new CoveyError(
      'invalid',
      `The record app/${name} is not valid JSON: ${(cause as Error).message}.`,
      {
        cause,
        hint: `Correct the key app/${name} in Consul.`,
      },
    );
  }
  const parsed = recordSchema.safeParse(json);
  if (parsed.success) return parsed.data;
  const problems = parsed.error.issues.map(
    (issue) => `${issue.path.join('.') || 'record'}: ${issue.message}`,
  );
  throw new CoveyError('invalid', `The record app/${name} is invalid: ${problems.join('; ')}.`, {
    hint: `Correct the key app/${name} in Consul.`,
  });
}

export function formatRecord(record: AppRecord): string {
  return JSON.stringify(record, null, 2);
}

export function deployDirectory(
  root: string,
  name: string,
  record: Pick<AppRecord, 'deploy_id' | 'deploy_date'>,
): string {
  const { deploy_id: id, deploy_date: date } = record;
  return id ? `${root}/${releaseDirectoryName(name, id)}` : `${root}/${name}@${date}`;
}

/**
 * Whether the containers have compose v1 names, with "_". The caller must then pass that option
 * when it starts the app.
 */
export function hasUnderscores(project: string, { ct }: Pick<AppRecord, 'ct'>): boolean {
  return Object.entries(ct).some(([service, name]) => name === `${project}_${service}_1`);
}

export function deploymentOf(root: string, name: string, project: string, record: AppRecord) {
  const underscores = hasUnderscores(project, record);
  return { folder: deployDirectory(root, name, record), project, ...(underscores && { underscores }) };
}

/** Escapes raw control characters inside strings, which Python wrote and JSON does not allow. */
function escapeControls(value: string): string {
  let out = '';
  let inString = false;
  let escaped = false;
  for (const char of value) {
    if (inString && char < ' ' && !escaped) {
      out += `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`;
      continue;
    }
    if (escaped) escaped = false;
    else if (inString && char === '\\') escaped = true;
    else if (char === '"') inString = !inString;
    out += char;
  }
  return out;
}

/** Formats a `deploy_date`: `%Y-%m-%dT%H%M%S.%f` in UTC, with six fractional digits. */
export function formatDeployDate(date: Date): string {
  const [day, rest] = date.toISOString().split('T') as [string, string];
  const [time, milliseconds] = rest.replace('Z', '').split('.') as [string, string];
  return `${day}T${time.replaceAll(':', '')}.${milliseconds}000`;
}

/** Converts a `deploy_date` to unix milliseconds. Returns null if it is invalid. */
export function parseDeployDate(text: string): number | null {
  const match = /^(\d{4}-\d\d-\d\d)T(\d\d)(\d\d)(\d\d)\.(\d{1,6})$/.exec(text);
  if (!match) return null;
  const [, day, hour, minute, second, fraction = ''] = match;
  const at = Date.parse(`${day}T${hour}:${minute}:${second}.${fraction.padEnd(3, '0').slice(0, 3)}Z`);
  return Number.isNaN(at) ? null : at;
}

/**
 * Rejects a start if a volume of the release has disappeared. Docker would create an empty one, and
 * covey would replicate it over the remaining copy of the data.
 * @param used the full names of the volumes that the release uses
 * @param present the volumes that exist on the master
 * @throws CoveyError `refused`, naming the lost volumes
 */
export function assertNoVolumeLost(
  {
    name,
    record: { master, slave, volumes },
  }: { name: string; record: Pick<AppRecord, 'master' | 'slave' | 'volumes'> },
  used: readonly string[],
  present: readonly string[],
): void {
  const lost = volumes.filter((volume) => used.includes(volume) && !present.includes(volume));
  if (lost.length === 0) return;
  const replica = slave ? `, or the replica on ${slave},` : '';
  const creations = lost.map(
    (volume) => `docker volume create --driver anybox/buttervolume:latest --opt empty=true ${volume}`,
  );
  const noun = lost.length === 1 ? 'volume' : 'volumes';
  throw new CoveyError('refused', `The master ${master} has lost ${noun} ${lost.join(', ')}.`, {
    hint: `Restore the newest snapshot${replica} with \`covey snapshot restore ${name}\`. To start with an empty volume instead, run \`${creations.join(' && ')}\` on ${master}.`,
  });
}
