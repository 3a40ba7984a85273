import { z } from 'zod';
import { must } from './support.ts';

const entriesSchema = z.array(
  z.object({ Key: z.string(), Session: z.string().optional(), Value: z.string().nullable() }),
);

/**
 * Returns the Consul keys under a prefix, by the rest of their name, with the value and the locking
 * session of each.
 */
export async function keysBelow(
  prefix: string,
  node = 'node3',
): Promise<Map<string, { text: string; session?: string }>> {
  const path = `kv/${prefix}?recurse`;
  const output = await must(node, 'consul-api', path, '-w', '\n%{http_code}');
  const end = output.lastIndexOf('\n');
  const status = output.slice(end + 1);
  if (status === '404') return new Map(); // No key has this prefix.
  if (status !== '200') throw new Error(`${path}: ${output}`);
  return new Map(
    entriesSchema.parse(JSON.parse(output.slice(0, end))).map(({ Key, Session, Value }) => [
      Key.slice(prefix.length),
      {
        text: Buffer.from(Value ?? '', 'base64').toString('utf8'),
        ...(Session !== undefined && { session: Session }),
      },
    ]),
  );
}

/** Returns the records of all apps, by name. */
export async function records(node?: string): Promise<Map<string, Record<string, unknown>>> {
  const all = await keysBelow('app/', node);
  return new Map([...all].map(([name, { text }]) => [name, JSON.parse(text) as Record<string, unknown>]));
}
