import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';

const MAX_PATHS = 20;

const pathsSchema = z
  .array(
    z
      .string()
      .regex(/^(\/[\w.~%@:+,=-]+){1,20}$|^\/$/)
      .max(200),
  )
  .max(MAX_PATHS);

/** The response to a writing request waits until the slave has the write. */
export const durableSchema = z.object({
  /** While that is impossible, writing requests are rejected instead of being confirmed without it. */
  strict: z.boolean(),
  /** Every request below these paths counts as a write, whatever its method is. */
  paths: pathsSchema,
  /** No request below these paths does. */
  except: pathsSchema,
});
export type Durable = z.output<typeof durableSchema>;

export interface DurableChanges {
  /** `on`, `strict` or `off`. Empty keeps the mode and the paths. */
  durable?: string;
  durablePaths?: readonly string[];
  durableExcept?: readonly string[];
}

/** @throws CoveyError `invalid` */
export function changeDurable(
  current: Durable | undefined,
  { durable: mode = '', durablePaths = [], durableExcept = [] }: DurableChanges,
): Durable | undefined {
  if (!['', 'on', 'strict', 'off'].includes(mode))
    throw new CoveyError('invalid', 'The mode of durable writes must be "on", "strict" or "off".');
  if (mode === '' || mode === 'off') {
    if (durablePaths.length + durableExcept.length > 0)
      throw new CoveyError('invalid', 'Paths for durable writes need the mode "on" or "strict".');
    return mode === '' ? current : undefined;
  }
  const normalized = (paths: readonly string[]) => paths.map((path) => path.replace(/(.)\/$/, '$1'));
  const { data } = durableSchema.safeParse({
    strict: mode === 'strict',
    paths: normalized(durablePaths),
    except: normalized(durableExcept),
  });
  if (data) return data;
  throw new CoveyError('invalid', 'The paths for durable writes are invalid.', {
    hint: `Use up to ${MAX_PATHS} of each kind, such as /api/search, without a query or a wildcard. Each includes the paths below it.`,
  });
}

/** Returns the setting of an app that has replicated volumes. Any other has nothing to wait for. */
export const durableOf = (record: {
  volumes: readonly string[];
  protection_goal?: { durable?: Durable | undefined } | null | undefined;
}): Durable | undefined => (record.volumes.length > 0 ? record.protection_goal?.durable : undefined);
