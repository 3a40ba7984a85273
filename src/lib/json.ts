import type { z } from 'zod';

export type JsonObject = Record<string, unknown>;

/** Returns whether a parsed value is an object, and neither null nor an array. */
export const isJsonObject = (value: unknown): value is JsonObject =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** Returns a parsed value if it is an object, and otherwise an empty one. */
export const asObject = (value: unknown): JsonObject => (isJsonObject(value) ? value : {});

/** Returns the objects of a parsed array. Any other value has none. */
export const objectsIn = (value: unknown): JsonObject[] =>
  Array.isArray(value) ? value.filter(isJsonObject) : [];

/** Returns the strings of a parsed array. Any other value has none. */
export const stringsIn = (value: unknown): string[] =>
  Array.isArray(value) ? value.filter((each) => typeof each === 'string') : [];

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
