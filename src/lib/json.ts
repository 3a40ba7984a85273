import type { z } from 'zod';

/**
 * Parses and validates JSON. Returns undefined if the text is not JSON or does not fit the schema.
 */
export function readJson<T>(text: string, schema: z.ZodType<T>): T | undefined {
  try {
    return schema.parse(JSON.parse(text));
  } catch {
    return undefined; // Callers treat an invalid value like a missing one.
  }
}
