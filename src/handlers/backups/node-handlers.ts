import type { ReportStepProgress } from '../../engine/actions/action.ts';
import { streamStepEvents } from '../../engine/operations/progress.ts';
import type { StepEvent } from '../../generated/covey/v1/StepEvent.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { streamCopyEvents } from '../containers/index.ts';
import type { BackupContents } from './contents/contents.ts';
import type { VerifyBackupCopy } from './verification/verification-state.ts';

/** Handles the Peer call `SaveBackup`, which uploads a backup from this node. */
export function saveBackupHandler(contents: BackupContents): RpcHandlers['Peer']['SaveBackup'] {
  return ({ app, snapshots, at, pulled }, { signal }) =>
    streamProgress((report) => contents.save({ app, snapshots, at, pulled }, { signal, report }));
}

/** Handles the Peer call `LoadBackup`, which downloads a backup to this node. */
export function loadBackupHandler(contents: BackupContents): RpcHandlers['Peer']['LoadBackup'] {
  return (request, { signal }) => streamProgress((report) => contents.load(request, { signal, report }));
}

/** Handles the Peer call `TryBackup`, which verifies a backup with a test restore on this node. */
export function tryBackupHandler(verify: VerifyBackupCopy): RpcHandlers['Peer']['TryBackup'] {
  return ({ app, id }, { signal }) => streamCopyEvents((report) => verify({ app, id }, { signal, report }));
}

/** Like `streamStepEvents`, for work that has a single phase. */
const streamProgress = (work: (report: ReportStepProgress) => Promise<unknown>): AsyncGenerator<StepEvent> =>
  streamStepEvents((send) => work((percent, detail) => send({ percent, detail })));
