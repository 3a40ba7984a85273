// The settings that block and limit the clients of an app's sites.
import { z } from 'zod';
import { splitBlock } from '../../lib/blocks.ts';
import { CoveyError } from '../../lib/errors.ts';
import { isAddressListName } from '../../render/client-addresses.ts';
import { refineWith } from '../definition/refine.ts';
import { MAX_BLOCKS, parseBlock, parseRate, RATE_LIMIT_SITE } from '../traffic.ts';
import { defineSetting, unlessEmpty, withFields } from './row.ts';

const MAX_RATE_LIMITS = 20;

export const TRAFFIC_ROWS = {
  block: defineSetting({
    help: "The addresses, networks and address lists that get status 403 from the app's sites, and cannot connect to its TCP ports.",
    example: '[192.0.2.0/24, 198.51.100.7 until 2040-01-01T00:00:00Z]',
    guide: 'floods',
    lifetime: 'app',
    compose: 'merged',
    fields: ['blocks'],
    isCopied: true,
    schema: z.array(z.string().superRefine(refineWith(parseBlock))).max(MAX_BLOCKS),
    fallback: () => [],
    idOf: (entry) => splitBlock(entry).client,
    read: ({ record }) => record.blocks ?? [],
    write: (state, entries = [], { tenant }) => {
      const blocks = [...new Set(entries.map(parseBlock))];
      const added = blocks.filter((entry) => !state.record.blocks?.includes(entry));
      if (tenant !== undefined && added.some((entry) => isAddressListName(splitBlock(entry).client)))
        throw new CoveyError('denied', "A tenant cannot use the cluster's address lists.", {
          hint: 'Block the addresses themselves.',
        });
      return withFields(state, { blocks: unlessEmpty(blocks) });
    },
  }),
  'rate-limits': defineSetting({
    help: 'The requests that one client may send, by `*`, HOST, /PATH or HOST/PATH. Further ones get status 429.',
    example: '{ /wp-login.php: 10/m }',
    guide: 'floods',
    lifetime: 'app',
    compose: 'merged',
    fields: ['rate_limits'],
    isCopied: true,
    schema: z
      .record(
        z.string().regex(RATE_LIMIT_SITE, { error: 'must be *, HOST, /PATH or HOST/PATH' }),
        z.string().superRefine(refineWith(parseRate)),
      )
      .refine(
        (rates) => Object.keys(rates).length <= MAX_RATE_LIMITS,
        `must have at most ${MAX_RATE_LIMITS} entries`,
      ),
    fallback: () => ({}),
    itemsOf: (rates) => Object.entries(rates).map(([site, rate]) => [`${site}: ${rate}`, rate]),
    read: ({ record }) => record.rate_limits ?? {},
    write: (state, rates) => withFields(state, { rate_limits: unlessEmpty(rates) }),
  }),
  concurrency: defineSetting({
    help: 'The number of requests that the app gets at once on each node, or "off". The others wait in a queue.',
    example: '8',
    guide: 'floods',
    lifetime: 'app',
    compose: 'merged',
    fields: ['concurrency'],
    isCopied: true,
    schema: z.union([z.int().min(1).max(1_000), z.literal('off')], { error: 'must be 1 to 1000, or "off"' }),
    fallback: () => 'off' as const,
    read: ({ record }) => record.concurrency ?? 'off',
    write: (state, count) => withFields(state, { concurrency: count === 'off' ? undefined : count }),
  }),
};
