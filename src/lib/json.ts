import type { z } from 'zod';

/** What a text says in JSON; undefined where it is not of that form, and so says nothing. */
export function readJson<T>(text: string, schema: z.ZodType<T>): T | undefined {
  try {
    return schema.parse(JSON.parse(text));
  } catch {
    return undefined; // as it says above
  }
}
