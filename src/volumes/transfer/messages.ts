import { z } from 'zod';
import { CoveyError, type ErrorCode } from '../../lib/errors.ts';
import { redactText } from '../../lib/redact.ts';

/**
 * The conversation, S the sender, R the receiver:
 *   S hello   what I have, and from which states I could send an increment
 *   R answer  have it already | send it from this parent, or from none
 *   S (data)  the stream of `btrfs send`, unless R has it; by a connection of its own if both can
 *   S end     all was sent, so many bytes; or: it comes later, in parts (parts.ts)
 *   R verdict landed whole under this name, and BTRFS says that it is that content
 *   S settled my side keeps it as the common parent: older ones may go
 * Either may say `error` at any time; it is then over.
 */
const uuid = z.string().regex(/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/);
const snapshot = z.string().min(1).max(255);
/** Whether whoever gets data takes it packed too. Without it: no. */
const unpacks = z.boolean().optional();
const codes: Record<ErrorCode, true> = {
  invalid: true,
  'not-found': true,
  conflict: true,
  locked: true,
  refused: true,
  denied: true,
  unavailable: true,
  timeout: true,
  cancelled: true,
  failed: true,
  internal: true,
};

const hello = z.object({
  kind: z.literal('hello'),
  version: z.literal(1),
  /** The app that it comes for, and the fencing number of its lock; null: a replica by schedule. */
  app: z.string().min(1).max(255),
  fence: z.int().nonnegative().nullable(),
  /** Id of the operation that this transfer belongs to. */
  operation: z.string().min(1).max(255),
  volume: z.string().min(1).max(255),
  /** What is to be there afterwards: its name, and the identity of its content (see parents.ts). */
  snapshot,
  identity: uuid,
  /** It stays for one operation only: neither side pins it as what both have in common. */
  passing: z.boolean().optional(),
  /** What an increment may start from, best first. */
  parents: z.array(z.object({ name: snapshot, identity: uuid })).max(5_000),
  /** The newest version of the stream that S can send (see stream-version.ts). Without it: 1. */
  stream: z.int().positive().optional(),
  /** Whether files of the volume are copied on write. Without it: yes. */
  copyOnWrite: z.boolean().optional(),
  /** Whether S can send the data by a connection that R announces (crossing.ts). Without it: no. */
  crosses: z.boolean().optional(),
});

/**
 * The conversation about images, T who takes them, G who gives:
 *   T images  what I want, by the names that G has
 *   G offer   what they are
 *   T lack    the layers that I lack: an image's place in the offer, and a layer's in the image
 *   G sizes   of each of these, in bytes
 *   T send    them, one after the other, from this place in all of their bytes on
 *   G (data)
 *   G end     all was sent, so many bytes
 *   T settled Docker has it
 */
const digest = z.string().regex(/^sha256:[0-9a-f]{64}$/);
/** Its digest unpacked, and digest and media type of its archive as G has it. */
const layer = z.object({ diffId: digest, digest, type: z.string().max(255) });
const imageName = z.string().min(1).max(255);
const images = [
  z.object({ kind: z.literal('images'), version: z.literal(1), names: z.array(imageName).min(1).max(100) }),
  z.object({
    kind: z.literal('offer'),
    images: z.array(z.object({ name: imageName, config: z.string(), layers: z.array(layer).max(1_000) })),
  }),
  z.object({
    kind: z.literal('lack'),
    layers: z.array(z.tuple([z.int().nonnegative(), z.int().nonnegative()])),
  }),
  z.object({ kind: z.literal('sizes'), bytes: z.array(z.int().positive()) }),
  z.object({ kind: z.literal('send'), from: z.int().nonnegative(), unpacks }),
] as const;

/**
 * The conversation about a release, T who takes it, G who gives:
 *   T release what I want: an app's folder, by its name
 *   G (data)  what git keeps of it, as a tar archive
 *   G end     all was sent, so many bytes
 *   T settled it is unpacked
 */
const name = z.string().min(1).max(255);
const release = z.object({
  kind: z.literal('release'),
  version: z.literal(1),
  app: name,
  folder: name,
  unpacks,
});

const message = z.discriminatedUnion('kind', [
  hello,
  ...images,
  release,
  z.object({
    kind: z.literal('answer'),
    have: z.boolean(),
    parent: snapshot.nullable(),
    /** The version of the stream that R wants, no newer than what S can send. Without it: 1. */
    stream: z.union([z.literal(1), z.literal(2)]).optional(),
    unpacks,
    /**
     * Whether R takes a first copy in parts, and removes them when all is there. Without it: no.
     */
    parts: z.boolean().optional(),
    /** Announces the connection for the data. Without it the data comes by this one. */
    ticket: z
      .string()
      .regex(/^[0-9a-f]{64}$/)
      .optional(),
  }),
  /** `later` is said only to who takes parts. */
  z.object({ kind: z.literal('end'), bytes: z.int().nonnegative(), later: z.boolean().optional() }),
  z.object({ kind: z.literal('verdict'), landed: snapshot, identity: uuid }),
  z.object({ kind: z.literal('settled') }),
  z.object({
    kind: z.literal('error'),
    code: z.enum(Object.keys(codes) as ErrorCode[]),
    message: z.string(),
    hint: z.string().optional(),
  }),
]);

export type Message = z.infer<typeof message>;
export type Hello = z.infer<typeof hello>;
type ErrorMessage = Extract<Message, { kind: 'error' }>;

const MAX_TEXT = 4_000;

/** Errors: `invalid` for what is no message of ours. */
export function readMessage(json: unknown): Message {
  const result = message.safeParse(json);
  if (result.success) return result.data;
  throw new CoveyError('invalid', `Received a malformed transfer message: ${z.prettifyError(result.error)}`, {
    hint: 'Check whether the other node runs a different version of covey.',
  });
}

/** An error as it travels, free of secrets. */
export function errorMessage({ code, message: text, hint }: CoveyError): ErrorMessage {
  const shown = (value: string) => redactText(value).slice(0, MAX_TEXT);
  return {
    kind: 'error',
    code,
    message: shown(text),
    ...(hint === undefined ? {} : { hint: shown(hint) }),
  };
}

/** The other side's error as ours, saying whose it is. */
export function readError({ code, message: text, hint }: ErrorMessage, other: string): CoveyError {
  // The error of the peer at the other end of a transfer, in its own words.
  return new CoveyError(code, `${other}: ${text}`, hint === undefined ? {} : { hint });
}
