import type { PushEnd__Output as PushEnd } from '../generated/covey/v1/PushEnd.ts';
import type { PushInput } from '../generated/covey/v1/PushInput.ts';
import type { PushStart } from '../generated/covey/v1/PushStart.ts';
import type { PushThere__Output as PushThere } from '../generated/covey/v1/PushThere.ts';
import { CoveyError } from '../lib/errors.ts';
import type { PeerConnection } from './connection.ts';
import { clusterMethods } from './proto.ts';

const OBJECT_ID_BYTES = 20;

/** The peer's confirmation, and the size of the pack that was sent. */
export type PushResult = PushEnd & { bytes: number };

/**
 * Calls `Push`, for a branch or for an upload.
 * @param packFor streams the pack for the peer's state. For an upload, `stored` has the IDs of the
 * objects that the peer already has.
 */
export async function callPush(
  { connection, signal }: { connection: Pick<PeerConnection, 'exchange'>; signal: AbortSignal },
  start: PushStart,
  packFor: (there: PushThere, stored: ReadonlySet<string>) => AsyncIterable<Uint8Array>,
): Promise<PushResult> {
  const remoteState = Promise.withResolvers<PushThere | undefined>();
  const stored = new Set<string>();
  let bytes = 0;
  async function* inputs(callEnded: AbortSignal): AsyncGenerator<PushInput, void> {
    callEnded.addEventListener('abort', () => remoteState.resolve(undefined), { once: true });
    yield { start };
    const there = await remoteState.promise;
    if (!there) return;
    for await (const pack of packFor(there, stored)) {
      bytes += pack.length;
      yield { pack };
    }
  }
  let end: PushEnd | undefined;
  for await (const reply of connection.exchange(clusterMethods.Push, inputs, { signal })) {
    const ids = reply.objects ?? Buffer.alloc(0);
    for (let at = 0; at < ids.length; at += OBJECT_ID_BYTES)
      stored.add(ids.toString('hex', at, at + OBJECT_ID_BYTES));
    if (reply.there) remoteState.resolve(reply.there);
    if (reply.end) end = reply.end;
  }
  if (end) return { ...end, bytes };
  throw new CoveyError('unavailable', 'The peer did not confirm that it received the commits.', {
    hint: 'Run the command again. It sends only what the cluster is missing.',
  });
}

/** Replaces an app's upload with a commit. `packFor` streams the objects that are not in `stored`. */
export const uploadObjects = (
  session: Parameters<typeof callPush>[0],
  { repo, branch, commit }: { repo: string; branch: string; commit: string },
  packFor: (stored: ReadonlySet<string>) => AsyncIterable<Uint8Array>,
): Promise<PushResult> =>
  callPush(session, { repo, branch, commit, force: true }, (_there, stored) => packFor(stored));
