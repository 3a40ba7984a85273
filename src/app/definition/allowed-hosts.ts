import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import type { ProjectModel } from '../compose/model.ts';
import { refineWith } from './refine.ts';

/** An external host that a rehearsal or an offline preview may connect to. */
export const allowedHostSchema = z.object({ host: z.string(), ports: z.array(z.int()) });

export type AllowedHost = z.output<typeof allowedHostSchema>;

/** The ports of a host that is named without one: HTTP, HTTPS and the three ports of SMTP. */
const DEFAULT_PORTS = [25, 80, 443, 465, 587];

/** Each host needs a container with about 15 MB of memory. */
const MAX_ENTRIES = 16;

/** A name has a dot, so that it cannot replace a service, and does not end like an IP address. */
const ENTRY = /^((?:[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?\.)+[a-z](?:[a-z\d-]{0,61}[a-z\d])?)(?::([1-9]\d*))?$/;

const MAX_NAME_LENGTH = 253;

function parseEntry(text: string): AllowedHost {
  const [, host, port] = ENTRY.exec(text.toLowerCase()) ?? [];
  if (host === undefined || host.length > MAX_NAME_LENGTH || Number(port ?? 0) > 65_535)
    throw new CoveyError(
      'invalid',
      `${JSON.stringify(text)} is not a valid HOST or HOST:PORT: use a full host name such as api.example.com, without a scheme, a wildcard or an IP address.`,
    );
  return { host, ports: port === undefined ? DEFAULT_PORTS : [Number(port)] };
}

/** The schema of `x-covey.rehearsal` in the compose file. */
export const rehearsalExtension = z.strictObject({
  'allow-hosts': z
    .array(z.string().superRefine(refineWith(parseEntry)))
    .max(MAX_ENTRIES, { error: `must have at most ${MAX_ENTRIES} entries` })
    .nullish()
    .describe('The external hosts that a rehearsal may connect to, each as HOST or HOST:PORT.'),
});

const extensionSchema = z.object({ rehearsal: rehearsalExtension });

/**
 * Returns the hosts that a compose model allows, as it spells them. The list is empty if the setting
 * is invalid, which `describeRelease` reports.
 */
export const allowedHostEntriesOf = (model: ProjectModel): string[] =>
  extensionSchema.safeParse(model['x-covey']).data?.rehearsal['allow-hosts'] ?? [];

/** Returns each host that a compose model allows, with all its ports. */
export function allowedHostsOf(model: ProjectModel): AllowedHost[] {
  const byHost = Map.groupBy(allowedHostEntriesOf(model).map(parseEntry), ({ host }) => host);
  return [...byHost].map(([host, entries]) => ({
    host,
    ports: [...new Set(entries.flatMap(({ ports }) => ports))].sort((a, b) => a - b),
  }));
}
