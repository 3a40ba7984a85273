import { isIP } from 'node:net';
import { CoveyError } from '../../../../lib/errors.ts';
import type { Credentials } from '../../credentials.ts';
import { runHook } from '../../hook.ts';
import type { DnsProvider, RecordSet, RecordSetId } from './provider.ts';

/** Runs an operator's program. docs/reference/dns.md specifies its arguments and output. */
export function createHookProvider(zone: string, hook: string, credentials: Credentials): DnsProvider {
  async function list({ name, type }: RecordSetId, signal: AbortSignal): Promise<RecordSet> {
    const output = await runHook(hook, ['list', zone, name, type], credentials, signal);
    const lines = output.split('\n').filter((line) => line.trim() !== '');
    const records = lines.map((line) => {
      const [, ttl, value] = /^(\d{1,9})\s+"?(.+?)"?$/.exec(line.trim()) ?? [];
      if (
        value !== undefined &&
        (type === 'TXT' || type === 'CNAME' || isIP(value) === (type === 'A' ? 4 : 6))
      )
        return { value, ttl: Number(ttl) };
      throw new CoveyError('invalid', `The hook ${hook} listed an invalid ${type} record for ${name}.`, {
        hint: 'Print one line per record, as `TTL VALUE`, and send all other output to standard error.',
      });
    });
    const ttl = Math.max(0, ...records.map((record) => record.ttl));
    return { name, type, values: records.map(({ value }) => value), ttl };
  }

  return {
    read: (ids, signal) => Array.fromAsync(ids, (id) => list(id, signal)),
    change: async (changes, signal) => {
      for (const { action, name, type, value, ttl } of changes)
        await runHook(hook, [action, zone, name, type, value, `${ttl}`], credentials, signal);
    },
  };
}
