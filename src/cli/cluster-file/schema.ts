// The format of a cluster file. Its JSON Schema is generated from this.
import { z } from 'zod';
import { ROLES } from '../../access/people.ts';
import { parseAddressList } from '../../app/client-addresses.ts';
import { refineWith } from '../../app/definition/refine.ts';
import { settingsShape } from '../../app/description/table.ts';
import { parseHours } from '../../app/hours.ts';
import { addressListNameOf, isClusterSettingKey, parseSettingKey } from '../../config/cluster-keys.ts';
import { parseSize } from '../../lib/bytes.ts';
import { parseInterval, parseRetention } from '../../lib/durations.ts';
import { parsePortRangeOption } from '../access/amounts.ts';

const texts = z.array(z.string().min(1));
const textFor = (parse: (text: string) => unknown) => z.string().superRefine(refineWith(parse));

const mapping = <Value extends z.ZodType>(
  value: Value,
  faultOf: (key: string) => string | undefined = () => undefined,
) =>
  z.record(z.string().min(1), value).superRefine((all, issues) => {
    for (const key of Object.keys(all)) {
      const message = faultOf(key);
      if (message) issues.addIssue({ code: 'custom', path: [key], message });
    }
  });

const account = {
  email: z.string().optional().describe('The address that protected sites receive.'),
  blocked: z.boolean().optional().describe("Rejects the user's certificate and tokens."),
};

const userSchema = z.strictObject({
  role: z.enum(ROLES.filter((role) => role !== 'tenant')),
  sites: texts.optional().describe('The protected sites that a site user may open.'),
  ...account,
});

const tenantSchema = z.strictObject({
  repositories: texts.optional().describe('Patterns for the allowed repositories. "covey:*" allows uploads.'),
  domains: texts.optional().describe('The allowed domains, such as "*.agency.example".'),
  nodes: texts.optional().describe('The allowed nodes. The default is all.'),
  apps: z.int().positive().optional().describe('The maximum number of apps.'),
  cpus: z.number().positive().optional().describe('The maximum CPUs of all apps.'),
  memory: textFor(parseSize).optional().describe('The maximum memory of all apps, such as 4G.'),
  disk: textFor(parseSize).optional().describe('The maximum size of volumes and containers per node.'),
  images: textFor(parseSize).optional().describe('The maximum size of images per node.'),
  ports: textFor(parsePortRangeOption)
    .optional()
    .describe('The ports that apps may publish, such as 20000-20099.'),
  runtime: z.string().optional().describe('The Docker runtime of all containers, such as runsc.'),
  ...account,
});

const backupStoreSchema = z.strictObject({
  url: z.string().min(1).describe("A directory, or a URL in restic's format."),
  password: z.string().min(1).describe('The password of the repository.'),
  credentials: z
    .record(z.string(), z.string())
    .optional()
    .describe("restic's environment variables for the store."),
  every: textFor(parseInterval).default('off').describe('The interval between the backups of an app.'),
  keep: textFor(parseRetention).default('1d:1w:4w:1y').describe('The retention pattern.'),
  verify: textFor(parseInterval).default('off').describe('The interval between test restores.'),
  limit: z.int().nonnegative().default(0).describe('The upload limit of each node, in KiB per second.'),
  between: textFor((hours) => parseHours(hours, ''))
    .optional()
    .describe('The hours in which backups start, such as "22:00-06:00".'),
  zone: z.string().default('UTC').describe('The IANA time zone of `between`.'),
});

const appSchema = z.strictObject({
  ...settingsShape(() => true),
  owner: z.string().optional().describe('The tenant who owns the app.'),
  plain: z
    .literal(true)
    .optional()
    .describe('Marks an app from `covey app deploy`, whose project covey does not adapt.'),
  secrets: z
    .record(z.string(), z.string())
    .optional()
    .describe('The secrets that the compose file requests, by name.'),
});

function settingFaultOf(key: string): string | undefined {
  if (addressListNameOf(key) !== undefined) return 'belongs under `addresses`';
  if (!isClusterSettingKey(key)) return 'is not a cluster setting';
  return parseSettingKey(key) === key ? undefined : `must be written as ${parseSettingKey(key)}`;
}

const listFaultOf = (name: string) =>
  isClusterSettingKey(`addresses.${name}`)
    ? undefined
    : 'must have up to 40 lower-case letters, digits and "-"';

/** An absent section is not managed by the file. */
export const clusterFileSchema = z.strictObject({
  settings: mapping(z.string().min(1), settingFaultOf)
    .optional()
    .describe('The keys of `covey cluster config`.'),
  addresses: mapping(z.array(textFor((entry) => parseAddressList('addresses', entry))).min(1), listFaultOf)
    .optional()
    .describe('Address lists, by name.'),
  users: mapping(userSchema).optional().describe('The users other than tenants, by name.'),
  tenants: mapping(tenantSchema).optional().describe('The tenants with their limits, by name.'),
  'backup-store': backupStoreSchema.optional(),
  apps: mapping(appSchema).optional().describe('The apps, by name.'),
});

export type ClusterSpec = z.output<typeof clusterFileSchema>;
export type AppSpec = z.output<typeof appSchema>;
export type UserSpec = z.output<typeof userSchema>;
export type TenantSpec = z.output<typeof tenantSchema>;
export type BackupStoreSpec = z.output<typeof backupStoreSchema>;

export const BACKUP_STORE_DEFAULTS = backupStoreSchema.omit({ url: true, password: true }).parse({});

/** The keys and list positions that lead to a value in the file. */
export type ValuePath = readonly (string | number)[];

/** Returns a value with each of its scalars replaced. */
export function mapScalars(
  value: unknown,
  change: (scalar: unknown, path: ValuePath) => unknown,
  path: ValuePath = [],
): unknown {
  if (Array.isArray(value)) return value.map((item, at) => mapScalars(item, change, [...path, at]));
  if (typeof value !== 'object' || value === null || Buffer.isBuffer(value)) return change(value, path);
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [key, mapScalars(item, change, [...path, key])]),
  );
}
