import type { ImportImageInput } from '../../../generated/covey/v1/ImportImageInput.ts';
import type { ImportImageStart } from '../../../generated/covey/v1/ImportImageStart.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { Problem } from '../../../lib/problem.ts';
import { unlessAborted } from '../../../lib/unless-aborted.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { PeerConnection } from '../../../rpc/connection.ts';
import { clusterMethods } from '../../../rpc/proto.ts';
import type { RemoteHost } from '../remote.ts';
import { checkCopyTools } from './host-tools.ts';
import { holdOutput, remoteFailure, waitForRemoteExit } from './remote-process.ts';

interface ImageSending {
  host: RemoteHost;
  session: { connection: Pick<PeerConnection, 'exchange'> };
  app: string;
  /** The master that the `Up` request will name. Required unless the app exists. */
  node?: string | undefined;
  /** Service -> image ID on the old host. */
  images: Readonly<Record<string, string>>;
}

interface SendImagesOptions {
  /** Is called for each part of an archive. `bytes` is the total of all images so far. */
  onProgress?: ((progress: { service: string; bytes: number }) => void) | undefined;
  /** Is called if the master cannot run the images of the old host. */
  onWarning?: ((warning: Problem) => void) | undefined;
  signal: AbortSignal;
}

/**
 * Copies the images that the master does not have yet. Returns the value for
 * `UpRequest.import.images`, which is empty if the master has another CPU architecture.
 */
export async function sendImages(
  sending: ImageSending,
  { onProgress, onWarning, signal }: SendImagesOptions,
): Promise<Record<string, string>> {
  const { host, app, node = '', images } = sending;
  const { architecture } = await checkCopyTools(host, signal);
  const sentIds = new Set<string>();
  let bytes = 0;
  for (const [service, id] of Object.entries(images)) {
    if (sentIds.has(id)) continue;
    sentIds.add(id);
    const onTransfer = (length: number) => {
      bytes += length;
      onProgress?.({ service, bytes });
    };
    const start = { app, node, id, architecture };
    const reply = await sendImage(sending, { service, start, onTransfer }, signal);
    if (reply.state === 'stored') continue;
    onWarning?.(
      createWarning('architecture-differs', {
        message: `${host.name} is ${architecture} and the app's master is ${reply.architecture}, so the images are built or pulled again, and may be other versions.`,
        fix: "Pin the image versions in the compose file, and check that the app's data files are portable between these architectures.",
      }),
    );
    return {};
  }
  return { ...images };
}

async function sendImage(
  { host, session }: ImageSending,
  {
    service,
    start,
    onTransfer,
  }: { service: string; start: ImportImageStart; onTransfer(bytes: number): void },
  signal: AbortSignal,
): Promise<{ state: string; architecture: string }> {
  const needed = Promise.withResolvers<void>();

  async function* requests(ended: AbortSignal): AsyncGenerator<ImportImageInput> {
    yield { start };
    await unlessAborted(needed.promise, ended);
    const save = host.spawn(['docker', 'save', '--', `${start.id}`], { signal: ended });
    save.stdin.end();
    for await (const data of holdOutput(save)) {
      onTransfer(data.length);
      yield { data };
    }
    const exit = await waitForRemoteExit(save);
    if (exit.exitCode !== 0)
      throw remoteFailure(host, `export the image of service ${service}`, exit, signal);
  }

  for await (const reply of session.connection.exchange(clusterMethods.ImportImage, requests, { signal })) {
    if (reply.state !== 'needed') return reply;
    needed.resolve();
  }
  throw new CoveyError('failed', `The cluster did not confirm the image of service ${service}.`);
}
