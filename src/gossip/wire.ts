import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import type { NodeDelta } from './delta.ts';
import type { GossipReplyMessage, GossipRequestMessage } from './gossip.ts';

// Converts gossip messages to and from their gRPC form. Incoming messages are validated, so that no
// peer can leave this node with a state that has gaps or entries out of order.

/** The limit leaves headroom, because a node may have to exceed an incarnation that it receives. */
const count = z
  .int()
  .nonnegative()
  .max(2 ** 52);

const stamp = z.object({
  node: z.string().min(1).max(255),
  incarnation: count,
  version: count,
  floor: count,
  goneAt: count,
});

const entry = z
  .object({ key: z.string().min(1), version: count.positive(), value: z.string().optional() })
  .transform(({ key, version, value }) => ({ key, version, value }));

const delta = z
  .object({ stamp, from: count, to: count, entries: z.array(entry) })
  .refine(({ stamp: { incarnation } }) => incarnation > 0, 'the incarnation is 0')
  .refine(({ stamp: { version }, from, to }) => from <= to && to <= version, 'the version range is invalid')
  .refine(({ from, to, entries }) => {
    const versions = [from, ...entries.map(({ version }) => version)];
    return (
      versions.every((version, index) => index === 0 || version > (versions[index - 1] ?? 0)) &&
      (versions.at(-1) ?? 0) <= to
    );
  }, 'the entries are out of order')
  .refine(
    ({ entries }) => new Set(entries.map(({ key }) => key)).size === entries.length,
    'a key appears twice',
  )
  .refine(
    ({ stamp: { goneAt }, entries }) => goneAt === 0 || entries.length === 0,
    'a node that has left has entries',
  );

const deltas = z.object({ deltas: z.array(delta) });

const request = z.union([
  z.object({ kind: z.literal('syn'), syn: z.object({ stamps: z.array(stamp), whole: z.boolean() }) }),
  z.object({ kind: z.literal('deltas'), deltas }),
  z.object({ kind: z.literal('news'), news: deltas }),
]);

const reply = z.object({ want: z.array(stamp), deltas: z.array(delta) });

/** Parses a received `GossipRequest`. Errors: `invalid`. */
export function parseGossipRequest(wire: unknown): GossipRequestMessage {
  const parsed = request.safeParse(wire);
  if (!parsed.success) throw malformed(parsed.error);
  const { data } = parsed;
  if (data.kind === 'syn') return { kind: 'syn', digest: data.syn };
  return { kind: data.kind, deltas: (data.kind === 'news' ? data.news : data.deltas).deltas };
}

/** Parses a received `GossipReply`. Errors: `invalid`. */
export function parseGossipReply(wire: unknown): GossipReplyMessage {
  const parsed = reply.safeParse(wire);
  if (!parsed.success) throw malformed(parsed.error);
  return parsed.data;
}

function malformed(error: z.ZodError): CoveyError {
  return new CoveyError(
    'invalid',
    `Received a malformed gossip message: ${z.prettifyError(error).replaceAll('\n', ' ')}`,
    {
      hint: 'Run `covey node list` to check that both nodes run the same version of covey.',
    },
  );
}

const clock = z.object({ timeMs: count.default(0) });

/** Returns the sender's clock time from a `GossipReply` in unix ms, or 0 if it is missing. */
export function gossipReplyTime(wire: unknown): number {
  return clock.safeParse(wire).data?.timeMs ?? 0;
}

/** Converts a request to a `GossipRequest`. */
export function encodeGossipRequest(message: GossipRequestMessage) {
  if (message.kind === 'syn')
    return { syn: { stamps: [...message.digest.stamps], whole: message.digest.whole } };
  const encoded = { deltas: message.deltas.map(encodeDelta) };
  return message.kind === 'news' ? { news: encoded } : { deltas: encoded };
}

/** Converts a reply to a `GossipReply`. */
export function encodeGossipReply(message: GossipReplyMessage) {
  return { want: [...message.want], deltas: message.deltas.map(encodeDelta) };
}

function encodeDelta({ entries, ...delta }: NodeDelta) {
  const encoded = entries.map(({ value, ...entry }) => ({ ...entry, ...(value !== undefined && { value }) }));
  return { ...delta, entries: encoded };
}
