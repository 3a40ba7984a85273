import { randomUUID } from 'node:crypto';
import { projectOf } from '../../app/identity.ts';
import { loadRecord } from '../../cluster/records.ts';
import { loadReleases } from '../../cluster/releases.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Engine } from '../../docker/engine.ts';
import { loadHistory } from '../../engine/operations/log.ts';
import { isMaintained } from '../../engine/operations/maintenance.ts';
import type { OutdatedHere } from '../../handlers/status/outdated.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { joinSentences, singleLine } from '../../lib/output-block.ts';
import type { Handlers, Recognise } from '../../rpc/handler.ts';
import type { UpdateByClock } from '../schedule/commands.ts';
import { callerFor, PASSING, TOUCHES } from './looks.ts';
import { isStopped } from './stopped.ts';

/** For registries, in milliseconds: nobody waits. */
const PATIENCE = 5 * 60_000;

/** Docker reports a failed pull only as text. These texts blame the registry, not the image. */
const REGISTRY_FAILURE =
  /toomanyrequests|too many requests|unauthorized|access denied|no basic auth|forbidden|bad gateway|service unavailable|gateway time-?out|internal server error|dial tcp|i\/o timeout|handshake timeout|deadline exceeded|connection reset|unexpected EOF/i;

interface UpdateDeps {
  kv: Kv;
  engine: Pick<Engine, 'containers'>;
  outdated: OutdatedHere;
  recognise: Recognise;
  /** Behind the rules of who may do what. */
  deploy: Handlers['Cluster']['Deploy'];
  logger: Logger;
}

/** What brings another release. A move has other nodes before and after. */
const RELEASES = ['deploy', 'update', 'rollback'];

/** Whether somebody has rolled back from a release that had just these: then newer ones count. */
async function wereLeft(
  kv: Pick<Kv, 'get'>,
  app: string,
  images: readonly string[],
  signal: AbortSignal,
): Promise<boolean> {
  const last = (await loadHistory(kv, app, signal))?.findLast(
    ({ operation, outcome, from, to }) =>
      RELEASES.includes(operation) && outcome === 'done' && from?.master === to?.master,
  );
  if (last?.operation !== 'rollback') return false;
  const origins = (await loadReleases(kv, app, signal)).flatMap(({ images: its }) =>
    Object.values(its.origins ?? {}),
  );
  const had = new Set(origins.flatMap(Object.entries).map(([name, digest]) => `${name}@${digest}`));
  return images.every((image) => had.has(image));
}

/**
 * Deploys the newer images of an app whose compose file asks for that, for who has deployed it last
 * and by his rights. Never where it would start what somebody has stopped.
 */
export function updateByClock(deps: UpdateDeps): UpdateByClock {
  const { kv, engine, outdated, recognise, deploy, logger } = deps;
  return async (app, tried, signal) => {
    const record = (await loadRecord(kv, app, signal))?.record;
    const who = record?.deployed_by;
    // Without anybody's rights nothing is done.
    if (!record || !who || (await isMaintained(kv, app, signal))) return undefined;
    if (isStopped(record, await engine.containers({ project: projectOf(app), signal }))) return undefined;
    let newer: string | undefined;
    let disrupted = false;
    try {
      const images = await outdated({ app, now: false, withinMs: PATIENCE }, signal);
      const all = images.flatMap((each) => (each.outdated ? [`${each.image}@${each.newest}`] : []));
      const unchecked = images.filter(({ image, newest }) => image !== '' && newest === '');
      // An update pulls all images, so it would fail at the same registry.
      if (unchecked.length > 0) {
        const reasons = new Set(unchecked.map(({ image, error }) => `${image}: ${error}`));
        throw new CoveyError('unavailable', joinSentences(['Cannot check for newer images.', ...reasons]));
      }
      newer = all.join(' ');
      if (newer === '' || (await wereLeft(kv, app, all, signal))) return undefined;
      if (newer === tried)
        throw new CoveyError('failed', 'The newest images failed to start earlier. Waiting for newer ones.');
      const caller = callerFor({ by: who.name, role: who.role }, 'update', recognise);
      const { repo_url: repo, branch } = record;
      const places = {
        master: '',
        slave: '',
        fromReplica: false,
        update: false,
        wait: false,
        planOnly: false,
        trial: null,
      };
      const what = { repo, branch, sameCommit: true, newestImages: true, requestId: randomUUID() };
      logger.info({ app, images: newer }, 'Deploying newer images of the app');
      for await (const { step, warning } of deploy({ ...places, ...what }, { signal, caller })) {
        disrupted ||= TOUCHES.test(step?.id ?? '');
        if (warning) logger.warn({ app }, warning);
      }
      return undefined;
    } catch (thrown) {
      signal.throwIfAborted();
      const { code, message } = asCoveyError(thrown);
      const error = `update: ${singleLine(message, { maxLength: 200 })}`;
      const isTransient =
        PASSING.has(code) ||
        (!disrupted && (code === 'locked' || code === 'denied' || REGISTRY_FAILURE.test(message)));
      if (newer && !isTransient) return { error, tried: newer };
      return disrupted ? { error, disrupted } : { error };
    }
  };
}
