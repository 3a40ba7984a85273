// The settings that keep a flood of requests away from an app.
import { formatBlock, splitBlock } from '../lib/blocks.ts';
import { parseInterval } from '../lib/durations.ts';
import { CoveyError } from '../lib/errors.ts';
import { EVERY_SITE, splitProtectedSite } from '../render/protection.ts';
import type { TrafficRules } from '../render/traffic.ts';
import { parseClientAddresses } from './client-addresses.ts';
import type { AppRecord } from './record.ts';

/** Each entry is part of every site of the app. An address list holds more. */
export const MAX_BLOCKS = 200;

/** Returns an entry of `block` in its standard spelling. Errors: `invalid`. */
export function parseBlock(entry: string): string {
  const { client, until } = splitBlock(entry);
  const [parsed = '', ...more] = parseClientAddresses([client]);
  if (more.length === 0 && !Number.isNaN(until)) return formatBlock({ client: parsed, until });
  throw new CoveyError('invalid', `${JSON.stringify(entry.slice(0, 100))} is not a valid block.`, {
    hint: 'Use one address, network or list name, optionally followed by a time: 192.0.2.7 until 2027-03-01T10:00Z.',
  });
}

export interface Rate {
  count: number;
  periodMs: number;
}

/** Parses a rate such as `10/m` or `100/5m`. Errors: `invalid`. */
export function parseRate(text: string): Rate {
  const [, count, length, unit] = /^([1-9]\d{0,5})\/([1-9]\d{0,3})?([smhd])$/.exec(text) ?? [];
  if (unit) return { count: Number(count), periodMs: parseInterval(`${length ?? 1}${unit}`) };
  throw new CoveyError('invalid', `${JSON.stringify(text.slice(0, 60))} is not a valid rate.`, {
    hint: 'Use a number of requests and a period, such as 20/s, 10/m or 100/6h.',
  });
}

/** Matches the key of a rate limit: `*`, `HOST`, `/PATH` or `HOST/PATH`. */
export const RATE_LIMIT_SITE = /^(?=.{1,300}$)(\*|(\*\.)?[a-z\d][a-z\d.-]*)?(\/[\w.~@:+=/-]*)?$/;

/** Returns the host and the path of a valid key. The path is in lower case, and empty for all. */
export function rateLimitSiteOf(key: string): { host: string; path: string } {
  const { host, path } = splitProtectedSite(key);
  return { host: host || EVERY_SITE, path: path.toLowerCase().replace(/\/$/, '') };
}

/** Returns what Caddy needs to know, or undefined if the app has none of these settings. */
export function trafficRulesOf({
  blocks,
  rate_limits: rates,
  concurrency,
}: AppRecord): TrafficRules | undefined {
  const paths = Object.keys(rates ?? {}).map((key) => rateLimitSiteOf(key).path);
  const limitedPaths = concurrency || paths.includes('') ? [''] : [...new Set(paths)];
  return blocks?.length || limitedPaths.length > 0 ? { blocks: blocks ?? [], limitedPaths } : undefined;
}
