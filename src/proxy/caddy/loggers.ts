import { isJsonObject } from '../../lib/json.ts';

/**
 * Returns a server's `logs` with each logger listed once per host, or undefined if that is already
 * so. Caddy lists a logger once for each block of a host, and would log each request that often.
 */
export function withoutRepeatedLoggers(logs: unknown): { logs: object } | undefined {
  if (!isJsonObject(logs) || !isJsonObject(logs.logger_names)) return undefined;
  const changed: Record<string, unknown[]> = {};
  for (const host in logs.logger_names) {
    const names = logs.logger_names[host];
    if (Array.isArray(names) && names.length > 1 && new Set(names).size < names.length)
      changed[host] = [...new Set(names)];
  }
  if (Object.keys(changed).length === 0) return undefined;
  return { logs: { ...logs, logger_names: { ...logs.logger_names, ...changed } } };
}
