import { isIP } from 'node:net';
import { fileURLToPath } from 'node:url';
import { z } from 'zod';
import { runCommand } from '../../../../lib/command.ts';
import { type Credentials, credentialRedactor } from '../../credentials.ts';
import type { DnsProvider, RecordSet } from './provider.ts';

const DRIVER = fileURLToPath(new URL('./lexicon-driver.py', import.meta.url));

const BASE_TIMEOUT_MS = 20_000;
const TIMEOUT_PER_ITEM_MS = 2_000;
/** Hetzner applies each change as an asynchronous action, which Lexicon waits for. */
const HETZNER_TIMEOUT_PER_CHANGE_MS = 15_000;

/** Cloudflare reports its automatic TTL, which is 300 s, as 1. */
const CLOUDFLARE_AUTOMATIC_TTL = { reported: 1, seconds: 300 };

const recordSchema = z.object({
  value: z.string(),
  /** Providers report the TTL as a number, as text, or not at all. */
  ttl: z.coerce.number().catch(0),
  isProxied: z.boolean(),
});
const responseSchema = z.array(z.array(recordSchema));

/**
 * Uses a hosted provider's API through Lexicon.
 * @param python the command that runs a Python with Lexicon
 */
export function createLexiconProvider(
  zone: string,
  provider: string,
  credentials: Credentials,
  [python, ...args]: readonly [string, ...string[]] = ['python3'],
): DnsProvider {
  async function call(
    request: object,
    extraTimeoutMs: number,
    signal: AbortSignal,
  ): Promise<z.output<typeof responseSchema>> {
    const { stdout } = await runCommand(python, [...args, '-I', DRIVER], {
      input: JSON.stringify({ ...request, zone, provider, credentials }),
      // Only the stored credentials may be used, and not the role of one machine.
      env: { AWS_EC2_METADATA_DISABLED: 'true', AWS_DEFAULT_REGION: 'us-east-1' },
      timeoutMs: BASE_TIMEOUT_MS + extraTimeoutMs,
      redact: credentialRedactor(credentials),
      label: `Lexicon (${provider})`,
      signal,
    });
    return responseSchema.parse(JSON.parse(stdout));
  }
  const secondsOf = (ttl: number): number =>
    provider === 'cloudflare' && ttl === CLOUDFLARE_AUTOMATIC_TTL.reported
      ? CLOUDFLARE_AUTOMATIC_TTL.seconds
      : ttl;

  return {
    read: async (ids, signal) => {
      const lists = await call({ read: ids }, ids.length * TIMEOUT_PER_ITEM_MS, signal);
      return ids.map(({ name, type }, index) => {
        const records = lists[index] ?? [];
        const ttls = records.map((record) => secondsOf(record.ttl));
        // A record without a TTL has the zone's default, which may be the longest one.
        const ttl = ttls.includes(0) ? 0 : Math.max(0, ...ttls);
        const set: RecordSet = { name, type, values: records.map(({ value }) => value), ttl };
        if (records.some(({ isProxied }) => isProxied)) set.feature = 'proxy';
        // Lexicon lists the target of an alias in place of an address.
        else if ((type === 'A' || type === 'AAAA') && !set.values.every(isIP)) set.feature = 'alias';
        return set;
      });
    },
    change: async (changes, signal) => {
      const perChangeMs = provider === 'hetzner' ? HETZNER_TIMEOUT_PER_CHANGE_MS : TIMEOUT_PER_ITEM_MS;
      // Lexicon has one TTL for all records of a session.
      await call(
        { changes, ttl: Math.max(...changes.map(({ ttl }) => ttl)) },
        changes.length * perChangeMs,
        signal,
      );
    },
  };
}
