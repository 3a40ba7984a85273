import type { Contents } from '../../backups/contents.ts';
import type { TryBackup } from '../../backups/proofs.ts';
import { heard, streamed } from '../../engine/operations/progress.ts';
import type { StepEvent } from '../../generated/covey/v1/StepEvent.ts';
import type { Handlers } from '../../rpc/handler.ts';

type Peer = Handlers['Peer'];
type Report = (percent: number, detail: string) => void;

/** Sends a backup from this node. */
export function saveBackup(contents: Contents): Peer['SaveBackup'] {
  return ({ app, snapshots, at, pulled }, { signal }) =>
    reported((report) => contents.save({ app, snapshots, at, pulled }, { signal, report }));
}

/** Brings a backup to this node. */
export function loadBackup(contents: Contents): Peer['LoadBackup'] {
  return ({ app, id, volumes, whole, images }, { signal }) =>
    reported((report) => contents.load({ app, id, volumes, whole, images }, { signal, report }));
}

/** Tries a backup in a copy on this node. */
export function tryBackup(prove: TryBackup): Peer['TryBackup'] {
  return ({ app, id }, { signal }) =>
    told((say) =>
      prove({ app, id }, { signal, report: (part, detail) => say({ percent: -1, part, detail }) }),
    );
}

/** The same for what is one piece of work. */
const reported = (work: (report: Report) => Promise<unknown>): AsyncGenerator<StepEvent> =>
  told((say) => work((percent, detail) => say({ percent, detail })));

/** What it says as it goes, then its result. */
const told = (work: (say: (event: StepEvent) => void) => Promise<unknown>): AsyncGenerator<StepEvent> =>
  streamed(async (emit) => {
    // What is empty nobody passes on.
    let last: StepEvent = { percent: -1, detail: 'still in progress' };
    const result = await heard(
      () => emit(last),
      (said) =>
        work((event) => {
          last = event;
          said();
          emit(last);
        }),
    );
    emit({ percent: 100, result: JSON.stringify(result) });
  });
