import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import { backupSchema } from './definition/backup.ts';
import { balancedSchema } from './definition/balanced.ts';
import { cronSchema, updateSchema } from './definition/cron.ts';
import { followingSchema } from './definition/following.ts';
import { scheduleSchema } from './definition/schedules.ts';
import { takeoverSchema } from './definition/takeover.ts';
import { outsideSchema } from './outside.ts';
import { trialSchema } from './trial.ts';

/** A key that Consul's older readers can walk: a plain identifier, `-` allowed. */
const text = z.string();

const orEmpty = <T extends z.ZodType>(values: T) =>
  z
    .record(text, values)
    .nullish()
    .transform((value) => value ?? {});

/** The value of `app/<name>` in Consul. The original handler named the fields; others stay. */
export const recordSchema = z.looseObject({
  repo_url: text.min(1),
  branch: text.min(1),
  master: text.min(1),
  slave: text.nullish().transform((slave) => slave || null),
  /** True after a takeover left the app without a slave, until a deploy names or declines one. */
  slave_lost: z.boolean().nullish(),
  ip: text.default(''),
  /** Missing in old records: the folder is then `/deploy/<name>@<deploy_date>`. */
  deploy_id: text.optional(),
  previous_deploy_id: text.nullish(),
  deploy_date: text.default(''),
  /** host[:port] of every site address. */
  domains: z.array(text).default([]),
  /** Comma-separated site addresses. */
  urls: text.default(''),
  caddyfile: text.default(''),
  /** HAPROXY of the app, merged over its services; `ct` filled in. */
  haproxy: orEmpty(z.unknown()),
  /** Service -> name of its container. */
  ct: orEmpty(text),
  /** Full names of the replicated volumes. */
  volumes: z
    .array(text)
    .nullish()
    .transform((value) => value ?? []),
  /** Of the volumes whose labels say how often something is done; all others go by the defaults. */
  schedules: z.array(scheduleSchema).nullish(),
  /** When the slave takes over by itself; not there, or null: never. */
  takeover: takeoverSchema.nullish(),
  /** What runs by the clock, on the master; not there, or null: nothing. */
  cron: z.array(cronSchema).nullish(),
  /** When newer images are taken; not there, or null: only if somebody asks for it. */
  update: updateSchema.nullish(),
  /** That the compose file has it follow its branch; not there, or null: it says nothing. */
  follow: followingSchema.nullish(),
  /** Who has asked for the release, by whose rights it is updated and follows its branch. */
  deployed_by: z.looseObject({ name: text, role: text }).nullish(),
  /** How it wants to be backed up; not there, or null: as the cluster says. */
  backup: backupSchema.nullish(),
  /** The services that run on several nodes, and which nodes; without it all run on the master. */
  balanced: balancedSchema.nullish(),
  /** URLs that are checked besides the site addresses (CONSUL_CHECK_URLS). */
  check_urls: z.array(text).nullish(),
  /** The text of the app's `service.json`: a string, since its keys may be anything. */
  service_json: text.nullish(),
  /** Grows with each record of the app, see `nextRevision`. Version 0.1.0 wrote none. */
  revision: z.number().optional(),
  /** What it has outside of its project; not there in records of older versions. */
  outside: outsideSchema.nullish(),
  /** `service:/path` of data in volumes without a name; without it nobody has looked. */
  unnamed: z.array(text).nullish(),
  /** The secrets that it asks for, and which services do; not there in older records: none. */
  secrets: z.array(z.looseObject({ name: text, services: z.array(text) })).nullish(),
  /** The same of variables without a value, which may be secrets. */
  variables: z.array(z.looseObject({ name: text, services: z.array(text) })).nullish(),
  /** Commit of the release; missing in records that the original wrote. */
  commit: text.optional(),
  /** The tenant whose app it is; without it, it is the operators'. */
  owner: text.nullish(),
  /** What its services may take of processors and memory (bytes) at most; of tenants' apps. */
  takes: z.looseObject({ cpus: z.number(), memory: z.number() }).nullish(),
  /** It is there to try its branch, as a copy of another app; not there, or null: it is not. */
  trial: trialSchema.nullish(),
  /** The last migrate into the app: id of the request, name of the source, and when (UTC). */
  migrated: z.looseObject({ id: text, source: text, date: text }).nullish(),
});

export type AppRecord = z.output<typeof recordSchema>;

export function siteUrls({ urls }: Pick<AppRecord, 'urls'>): string[] {
  return urls
    .split(',')
    .map((url) => url.trim())
    .filter((url) => url !== '');
}

/**
 * Reads a record, also with the raw control characters that the original wrote. @throws CoveyError
 * `invalid` naming all wrong fields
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

export function deployFolder(
  root: string,
  name: string,
  record: Pick<AppRecord, 'deploy_id' | 'deploy_date'>,
): string {
  return record.deploy_id ? `${root}/${name}-${record.deploy_id}` : `${root}/${name}@${record.deploy_date}`;
}

/** Whether its names are of compose version 1, with "_". Whoever starts it has to say so. */
export function hasUnderscores(project: string, { ct }: Pick<AppRecord, 'ct'>): boolean {
  return Object.entries(ct).some(([service, name]) => name === `${project}_${service}_1`);
}

export function deploymentOf(root: string, name: string, project: string, record: AppRecord) {
  const underscores = hasUnderscores(project, record);
  return { folder: deployFolder(root, name, record), project, ...(underscores && { underscores }) };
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

/** `%Y-%m-%dT%H%M%S.%f` in UTC, as in `deploy_date`: six digits of fraction. */
export function formatDeployDate(date: Date): string {
  const [day, rest] = date.toISOString().split('T') as [string, string];
  const [time, milliseconds] = rest.replace('Z', '').split('.') as [string, string];
  return `${day}T${time.replaceAll(':', '')}.${milliseconds}000`;
}

/** Unix milliseconds of a `deploy_date`; null for what is none. */
export function parseDeployDate(text: string): number | null {
  const match = /^(\d{4}-\d\d-\d\d)T(\d\d)(\d\d)(\d\d)\.(\d{1,6})$/.exec(text);
  if (!match) return null;
  const [, day, hour, minute, second, fraction = ''] = match;
  const at = Date.parse(`${day}T${hour}:${minute}:${second}.${fraction.padEnd(3, '0').slice(0, 3)}Z`);
  return Number.isNaN(at) ? null : at;
}

/**
 * Refuses a start without a volume that the release had: Docker would make an empty one, and covey
 * would replicate it over what is left of the data.
 * @param used full names of the volumes that the release uses
 * @param present those that its master has
 * @throws CoveyError `refused` naming the lost ones
 */
export function assertNoVolumeLost(
  { master, slave, volumes }: Pick<AppRecord, 'master' | 'slave' | 'volumes'>,
  used: readonly string[],
  present: readonly string[],
): void {
  const lost = volumes.filter((volume) => used.includes(volume) && !present.includes(volume));
  if (lost.length === 0) return;
  const replica = slave
    ? `stop covey-peer and covey-consul on ${master} and fail over to ${slave} with \`--master ${slave} --from-replica\`, which loses the writes since the last replication, or `
    : '';
  const noun = lost.length === 1 ? 'volume' : 'volumes';
  throw new CoveyError('refused', `The master ${master} has lost ${noun} ${lost.join(', ')}.`, {
    hint: upperFirst(
      `${replica}restore a snapshot on ${master} with \`covey restore\`. To start with an empty volume instead, run \`docker volume create --driver anybox/buttervolume:latest --opt empty=true VOLUME\` on ${master}.`,
    ),
  });
}

function upperFirst(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
