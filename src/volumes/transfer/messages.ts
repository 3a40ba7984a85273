import { z } from 'zod';
import { CoveyError, type ErrorCode } from '../../lib/errors.ts';
import { redactText } from '../../lib/redact.ts';

/**
 * The protocol for volumes. S is the sender and R is the receiver:
 *   S hello   the snapshot, and the parents from which S could send an increment
 *   R answer  R already has the snapshot, or requests it from a parent or in full
 *   S (data)  the `btrfs send` stream, unless R has it
 *   S end     the number of bytes sent, or that the data follows later, in parts (parts.ts)
 *   R verdict the snapshot is complete under this name, and BTRFS confirms its identity
 *   S settled S has pinned it as the common parent, so older ones may be deleted
 * Either side may send `error` at any time, which ends the session.
 */
const uuid = z.string().regex(/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/);
const snapshot = z.string().min(1).max(255);
/** Always true. Without it, a sender of 0.5.0 does not compress. */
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
  /**
   * The app, and the fencing number of its lock. The number is null for a scheduled replication.
   */
  app: z.string().min(1).max(255),
  fence: z.int().nonnegative().nullable(),
  /** The ID of the operation that this transfer belongs to. */
  operation: z.string().min(1).max(255),
  volume: z.string().min(1).max(255),
  /** The name of the snapshot to transfer, and the identity of its content (see parents.ts). */
  snapshot,
  identity: uuid,
  /** The snapshot is needed for only one operation, so neither side pins it as the common one. */
  passing: z.boolean().optional(),
  /** The snapshot is an earlier one, for which no other transfer waits. */
  background: z.boolean().optional(),
  /** The app may run from this data, so R accepts no damaged parent. */
  precopy: z.boolean().optional(),
  /** The possible parents of an increment, best first. */
  parents: z.array(z.object({ name: snapshot, identity: uuid })).max(5_000),
  /** The newest stream version that S can send (see stream-version.ts). The default is 1. */
  stream: z.int().positive().optional(),
  /** Whether the volume's files use copy-on-write. The default is true. */
  copyOnWrite: z.boolean().optional(),
});

/**
 * The protocol for images. R is the receiver and S is the source:
 *   R images  the requested images, by their names on S
 *   S offer   their configurations and layers
 *   R lack    the missing layers, each as the index of an image in the offer and of its layer
 *   S sizes   the size of each missing layer, in bytes
 *   R send    requests the concatenated layers, starting at this byte offset
 *   S (data)
 *   S end     the number of bytes sent
 *   R settled Docker has loaded the images
 */
const digest = z.string().regex(/^sha256:[0-9a-f]{64}$/);
/** A layer's uncompressed digest, and the digest and media type of its archive on S. */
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
 * The protocol for a release. R is the receiver and S is the source:
 *   R release the requested release directory of an app, by its name
 *   S (data)  the directory's git data, as a tar archive
 *   S end     the number of bytes sent
 *   R settled the archive is extracted
 */
const name = z.string().min(1).max(255);
const release = z.object({
  kind: z.literal('release'),
  version: z.literal(1),
  app: name,
  folder: name,
  unpacks,
});

/**
 * The protocol for the files of live volumes. S is the sender and R is the receiver:
 *   S files     the volumes, and a date that the new snapshots must follow
 *   For each volume:
 *     R compare the date of the snapshot that R updates, or null if it has none
 *     S (data)  the paths of the files that have changed since, followed by `end`
 *     R, S      rsync's protocol as data. R starts. Each side sends `end` if its rsync succeeded.
 *   S settled   the data may be used
 *   R published the new snapshot set, by volume
 * Dates are in microseconds.
 */
const files = [
  z.object({
    kind: z.literal('files'),
    version: z.literal(1),
    app: name,
    operation: name,
    volumes: z.array(z.object({ volume: name, copyOnWrite: z.boolean() })).min(1),
    after: z.int().nonnegative(),
  }),
  z.object({ kind: z.literal('compare'), since: z.int().nullable() }),
  z.object({ kind: z.literal('published'), snapshots: z.record(name, snapshot) }),
] as const;

const message = z.discriminatedUnion('kind', [
  hello,
  ...images,
  release,
  ...files,
  z.object({
    kind: z.literal('answer'),
    have: z.boolean(),
    parent: snapshot.nullable(),
    /** The stream version that R requests, at most the one that S can send. The default is 1. */
    stream: z.union([z.literal(1), z.literal(2)]).optional(),
    unpacks,
    /**
     * Whether R accepts an initial copy in parts and deletes them afterwards. The default is false.
     */
    parts: z.boolean().optional(),
  }),
  /** `later` is sent only to a receiver that accepts parts. */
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

export type TransferMessage = z.infer<typeof message>;
export type TransferHello = z.infer<typeof hello>;
type ErrorMessage = Extract<TransferMessage, { kind: 'error' }>;

const MAX_ERROR_CHARS = 4_000;

/** Errors: `invalid` if `json` is not a valid transfer message. */
export function parseTransferMessage(json: unknown): TransferMessage {
  const result = message.safeParse(json);
  if (result.success) return result.data;
  throw new CoveyError('invalid', `Received a malformed transfer message: ${z.prettifyError(result.error)}`, {
    hint: 'Check whether the other node runs a different version of covey.',
  });
}

/** Converts an error to a transfer message, with secrets redacted. */
export function toTransferErrorMessage({ code, message: text, hint }: CoveyError): ErrorMessage {
  const sanitize = (value: string) => redactText(value).slice(0, MAX_ERROR_CHARS);
  return {
    kind: 'error',
    code,
    message: sanitize(text),
    ...(hint === undefined ? {} : { hint: sanitize(hint) }),
  };
}

/** Converts the other side's error message to a local error, prefixed with that node's name. */
export function fromTransferErrorMessage(
  { code, message: text, hint }: ErrorMessage,
  other: string,
): CoveyError {
  return new CoveyError(code, `${other}: ${text}`, hint === undefined ? {} : { hint });
}
