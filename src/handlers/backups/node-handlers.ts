import type { ReportStepProgress } from '../../engine/actions/action.ts';
import { streamMessages, withHeartbeat } from '../../engine/operations/progress.ts';
import type { StepEvent } from '../../generated/covey/v1/StepEvent.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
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
  return ({ app, id }, { signal }) =>
    streamEvents((send) =>
      verify({ app, id }, { signal, report: (part, detail) => send({ percent: -1, part, detail }) }),
    );
}

/** Like `streamEvents`, for work that has a single phase. */
const streamProgress = (work: (report: ReportStepProgress) => Promise<unknown>): AsyncGenerator<StepEvent> =>
  streamEvents((send) => work((percent, detail) => send({ percent, detail })));

/** Streams the progress events of `work`, and then its result. */
const streamEvents = (
  work: (send: (event: StepEvent) => void) => Promise<unknown>,
): AsyncGenerator<StepEvent> =>
  streamMessages(async (emit) => {
    // The heartbeat needs a text, because events with an empty detail are not forwarded.
    let last: StepEvent = { percent: -1, detail: 'still in progress' };
    const result = await withHeartbeat(
      () => emit(last),
      (resetHeartbeat) =>
        work((event) => {
          last = event;
          resetHeartbeat();
          emit(last);
        }),
    );
    emit({ percent: 100, result: JSON.stringify(result) });
  });
