// Passes the writing requests that this node's Caddy reports on to the master of their app.
import type { ClusterContext } from '../../../cluster/context.ts';
import { type ClusterView, recordedAppsIn, recordOf } from '../../../cluster/view.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { memoizeByObject } from '../../../lib/memoize.ts';
import type { Watched } from '../../../lib/watched.ts';
import { writeLogPath } from '../../../proxy/caddy/write-log.ts';
import { durableWritesSocket } from '../../../render/durable.ts';
import { holdId } from '../../../render/haproxy/hold.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import type { Feature } from '../../feature.ts';
import { askMaster } from './ask-master.ts';
import { serveDurableWrites } from './durable-server.ts';
import type { MasterRounds } from './master-rounds.ts';
import { followWriteLog } from './write-log-reader.ts';

interface WritingRequestDeps extends Pick<ClusterContext, 'node' | 'peer' | 'logger'> {
  view: Pick<Watched<ClusterView | undefined>, 'get' | 'until'>;
  rounds: Pick<MasterRounds, 'noteWrite' | 'durableWritesOf'>;
  /** The directory that the peer shares with Caddy. */
  run: string;
}

const appsById = memoizeByObject(
  (apps: ReturnType<typeof recordedAppsIn>) => new Map(apps.map((app) => [holdId(app.name), app])),
);

interface WritingRequests extends Required<Pick<Feature, 'tasks' | 'close'>> {
  WritingRequest: RpcHandlers['Peer']['WritingRequest'];
}

/** Errors: those of `serveDurableWrites`. */
export async function openWritingRequests(deps: WritingRequestDeps): Promise<WritingRequests> {
  const { node, peer, view, rounds, run, logger } = deps;
  const loadView = (signal: AbortSignal) => view.until((current) => current, signal);

  async function handleOnMaster(app: string, stage: string, signal: AbortSignal): Promise<boolean> {
    if (!['admit', 'confirm', 'finished'].includes(stage))
      throw new CoveyError('invalid', 'The field `stage` must be "admit", "confirm" or "finished".');
    if (recordOf(await loadView(signal), app)?.master !== node)
      throw new CoveyError('unavailable', `${node} is not the master of ${app}.`);
    if (stage === 'finished') rounds.noteWrite(app);
    const durable = stage === 'finished' ? undefined : rounds.durableWritesOf(app);
    if (durable === undefined) return true;
    return stage === 'admit' ? durable.admits() : durable.confirm(signal);
  }

  async function handle(id: string, stage: string, signal: AbortSignal): Promise<boolean> {
    const found = appsById(recordedAppsIn(await loadView(signal))).get(id);
    if (found === undefined) return false;
    const { name: app, record } = found;
    if (record.master === node) return handleOnMaster(app, stage, signal);
    // A former master's write may not have reached the current one.
    if (!record.balanced?.nodes.includes(node)) return false;
    return askMaster(peer(record.master), { app, stage }, signal);
  }

  // Caddy stops retrying a subrequest when it is reloaded, so this listens before a new peer does that.
  const server = await serveDurableWrites(handle, durableWritesSocket(run), logger);
  return {
    close: server.close,
    WritingRequest: async ({ app, stage }, { signal }) => ({
      mayContinue: await handleOnMaster(app, stage, signal),
    }),
    tasks: {
      async 'writing requests'(signal) {
        // The scheduled round covers a write whose notice is lost.
        const onError = (thrown: unknown) =>
          logger.debug(`Cannot report a write: ${asCoveyError(thrown).message}`);
        const onWrite = (id: string) => void handle(id, 'finished', signal).catch(onError);
        await followWriteLog(writeLogPath(run), onWrite, signal);
      },
    },
  };
}
