import { parseArgs } from 'node:util';
import { z } from 'zod';

export const MIB = 1024 * 1024;

const count = (min: number, max: number) => z.coerce.number().int().min(min).max(max);
const listOf = <T>(item: z.ZodType<T>) => z.preprocess((text) => String(text).split(','), z.array(item));

const schema = z.object({
  /** The size of the volume's large file, in MiB. */
  size: count(1, 102_400).default(1024),
  rounds: count(1, 100).default(3),
  on: listOf(z.enum(['disk', 'tmpfs', 'images'])).default(['disk', 'tmpfs', 'images']),
  /** A number is a link of that many Gbit/s between two network namespaces. */
  links: listOf(z.union([z.literal('loopback'), z.coerce.number().min(0.01).max(100)])).default([
    'loopback',
    1,
    10,
  ]),
  disk: z.string().default('/var/tmp'),
  /** Incompressible bytes, or rows like those in a database file. */
  content: z.enum(['random', 'rows']).default('random'),
  /** The number of additional small files in the volume. */
  files: count(0, 1_000_000).default(0),
  /** The number of older snapshots in each store. */
  snapshots: count(0, 10_000).default(0),
  increments: count(1, 100).default(5),
  /** The size of an increment, in KiB. The default is 1% of the volume. */
  change: count(4, 1024 * 1024).optional(),
});

export type HandoffOptions = z.infer<typeof schema>;

/** Parses the command line. Throws if an option is unknown or invalid. */
export function readOptions(): HandoffOptions {
  const flags = Object.keys(schema.shape).map((name) => [name, { type: 'string' }] as const);
  const result = schema.safeParse(parseArgs({ options: Object.fromEntries(flags) }).values);
  if (!result.success) throw new Error(`Invalid options:\n${z.prettifyError(result.error)}`);
  return result.data;
}
