import type { z } from 'zod';

export type JsonObject = Record<string, unknown>;

/** Returns whether a parsed value is an object, and neither null nor an array. */
export const isJsonObject = (value: unknown): value is JsonObject =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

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
