import { Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { z } from 'zod';
import { deployDirectory } from '../../app/record.ts';
import { findApp, loadRecords } from '../../cluster/records.ts';
import { TEMPORARY_LABEL } from '../../docker/containers.ts';
import type { EngineContext } from '../../engine/context.ts';
import type { ExportDataInput__Output as ExportDataInput } from '../../generated/covey/v1/ExportDataInput.ts';
import { readInBatches } from '../../lib/batch-stream.ts';
import { lastLines, runCommand, streamCommandOutput } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import { pathExists } from '../../lib/files.ts';
import { withOutput } from '../../lib/output-block.ts';
import { RSYNC_SENDER_ARGUMENTS } from '../../lib/rsync.ts';
import { unlessAborted } from '../../lib/unless-aborted.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { runInVolumeSandbox, SANDBOX_VOLUME_PATH } from '../../volumes/sandbox.ts';
import { assertSnapshotName } from '../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import { readStartMessage } from '../containers/index.ts';
import type { VolumesFeature } from '../volumes/index.ts';
import { describeProjectOf, type ProjectDeps } from './describe-project.ts';

const startSchema = z.object({
  app: z.string().min(1),
  deployId: z.string(),
  snapshot: z.string().max(255),
  part: z
    .string()
    .max(1_000)
    .refine(
      (path) => path === '' || path.split('/').every((name) => !['', '.', '..'].includes(name)),
      'must be a relative path',
    ),
  image: z.string(),
});

/** @throws CoveyError `invalid` */
export const readExportStart = (inputs: AsyncIterable<ExportDataInput>) =>
  readStartMessage(inputs, startSchema, 'export');

type SendDeps = ProjectDeps &
  Pick<EngineContext, 'node'> & {
    store: Pick<VolumeStore, 'snapshotPath'>;
    replicaChecks: VolumesFeature['replicaChecks'];
  };

/** Handles `SendData`. It sends an image's files, or runs an rsync sender for a snapshot or the release. */
export function sendDataHandler(deps: SendDeps): RpcHandlers['Peer']['SendData'] {
  return async function* (inputs, { signal }) {
    const { start, rest } = await readExportStart(inputs);
    const { app, snapshot, part, image } = start;
    const { record } = findApp(await loadRecords(deps.kv, signal), app);
    const hint = 'Run the command again. It sends only what is missing.';
    if (record.deploy_id !== start.deployId || record.master !== deps.node)
      throw new CoveyError('conflict', `${app} was deployed or moved during the export.`, { hint });
    if (image) {
      const { services } = await describeProjectOf(deps, app, signal);
      if (!Object.values(services).some((each) => each.image?.id === image))
        throw new CoveyError('not-found', `${app} does not export the image ${image}.`, { hint });
      return yield* sendImage(deps.node, image, signal);
    }
    const directory = snapshot
      ? deps.store.snapshotPath(snapshot)
      : deployDirectory(deps.deployRoot, app, record);
    const isOwn = !snapshot || record.volumes.includes(assertSnapshotName(snapshot).volume);
    // The other volumes are sent after this one, which may take longer than their retention.
    using held = new DisposableStack();
    for (const volume of snapshot && isOwn ? record.volumes : [])
      held.use(await deps.replicaChecks.hold(snapshot.replace(/^[^@]*/, () => volume)));
    if (!isOwn || !(await pathExists(directory)))
      throw new CoveyError(
        'not-found',
        `${app} has no ${snapshot ? `snapshot ${snapshot}` : 'release'} on ${deps.node}.`,
        { hint },
      );
    async function* input(exited: AbortSignal): AsyncGenerator<Buffer> {
      const messages = rest[Symbol.asyncIterator]();
      for (;;) {
        const { done, value } = await unlessAborted(messages.next(), exited);
        if (done) return;
        if (value.data) yield value.data;
      }
    }
    const argv = ['rsync', ...RSYNC_SENDER_ARGUMENTS, '.', `${SANDBOX_VOLUME_PATH}/${part}/`];
    const sender = runInVolumeSandbox(directory, argv, { input, signal, isReadOnly: true });
    try {
      let step = await sender.next();
      for (; !step.done; step = await sender.next()) yield { data: step.value };
      if (step.value.exitCode !== 0)
        throw new CoveyError(
          'failed',
          withOutput(`Cannot read the files of ${app}.`, lastLines(step.value.errors)),
          { hint },
        );
    } finally {
      await sender.return({ exitCode: undefined, errors: '' });
    }
  };
}

/** Only a container has an image's files without its layers. No program runs in it. */
async function* sendImage(
  node: string,
  image: string,
  signal: AbortSignal,
): AsyncGenerator<{ data: Uint8Array }> {
  const options = [`--label=${TEMPORARY_LABEL}=${node}`, '--network=none', '--entrypoint=/none'];
  const id = (await runCommand('docker', ['create', ...options, image], {})).stdout.trim();
  try {
    const archive = Readable.from(
      streamCommandOutput('docker', ['export', id], { signal, label: 'Reading the image' }),
    );
    const ended = finished(archive);
    // `await ended` below throws this error. Until the last batch is sent, it must not count as unhandled.
    ended.catch(() => undefined);
    for await (const data of readInBatches(archive)) yield { data };
    await ended;
  } finally {
    await runCommand('docker', ['rm', '--volumes', id], {});
  }
}
