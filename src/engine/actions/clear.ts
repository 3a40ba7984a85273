import { z } from 'zod';
import { wantsNoSnapshots } from '../../app/definition/schedules.ts';
import type { Registration } from '../../consul/registration.ts';
import { ownUnnamed } from '../../docker/containers.ts';
import { type Left, removeFolders } from '../../git/put-away.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { problemText } from '../../lib/problem.ts';
import { warningDetailsSchema } from '../../lib/warning-schema.ts';
import { createWarning, readWarnings, warningOnNode } from '../../lib/warnings.ts';
import { DIVERGED, REMOVED } from '../../volumes/snapshot-name.ts';
import { isMadeOf, isUnchangedSince, removeKept } from '../../volumes/unchanged.ts';
import { removeContainers } from './containers.ts';
import type { VolumeDeps } from './given-up.ts';
import { deployment, onNode } from './kind.ts';

interface ClearDeps extends VolumeDeps {
  registration: Registration;
  deployRoot: string;
  /** Returns whether another node is known to have the snapshot too. */
  isShared(snapshot: string, node: string): boolean;
}

const clearResult = z.object({
  left: z.array(z.object({ place: z.string(), mounted: z.array(z.string()).optional() })),
  /** What has become of volumes of Docker's own driver, for people. */
  local: z.array(z.string()).default([]),
  /** The same as `local`, with fields. */
  warningDetails: warningDetailsSchema,
});

/** Removes what an app no longer needs. Live volumes leave snapshots. Result: `clearResult`. */
export const clear = onNode({
  schema: z.object({
    ...deployment,
    kind: z.literal('clear'),
    name: z.string(),
    /** Remove the project's containers and the volumes that are not replicated. */
    everything: z.boolean(),
    /** Replicated volumes to remove. */
    volumes: z.array(z.string()),
    /**
     * The node that took over without this one: data that it lacks is put aside. Empty: none did.
     */
    leftTo: z.string(),
    /**
     * Folders of releases to which one may go back: what git keeps of them stays. Null: it is not
     * known which, and all stay. Absent: none, as in version 0.1.0.
     */
    past: z.array(z.string()).nullable().optional(),
    /** Volumes that another app has too: they stay, whoever Docker thinks they were made for. */
    spared: z.array(z.string()).optional(),
    /** The volumes that nobody has named go too. */
    unnamed: z.boolean().optional(),
    /** Nobody has asked for the end of the data: volumes of Docker's own driver leave a copy. */
    copies: z.boolean().optional(),
  }),
  app: 'leaves',
  run: async (
    deps: ClearDeps,
    { name, project, folder, everything, volumes, leftTo, past = [], spared = [], unnamed = false, copies },
    { signal, report },
  ) => {
    const { engine, store, registration, deployRoot } = deps;
    const nameless = unnamed ? ownUnnamed(await engine.containers({ signal }), project) : [];
    if (everything) {
      report(-1, 'removing the containers');
      await removeContainers(engine, project, signal);
      await engine.removeNetworks(project, { signal });
      for (const service of await registration.registered(signal)) {
        if (service.app === name) await registration.deregister(service.id, signal);
      }
    }
    const present = new Set(await engine.volumes({ signal }));
    const provisional = await store.provisional();
    const own = provisional.filter((volume) => volume.startsWith(`${project}_`));
    const others = everything ? [...(await engine.volumes({ project, signal })), ...own] : [];
    const local: Problem[] = [];
    for (const volume of new Set([...volumes, ...others, ...nameless])) {
      if (spared.includes(volume)) continue;
      report(-1, `removing volume ${volume}`);
      const isData = (await store.exists(volume)) && !provisional.includes(volume);
      // Docker lets go of no volume that a container names, be it stopped.
      const holders = present.has(volume) ? await engine.containers({ volume, signal }) : [];
      if (isData) await keepState(deps, volume, { leftTo, isHeld: holders.length > 0, signal });
      if (holders.length > 0) throw heldBy(volume, holders);
      const copied = copies && !isData ? await keepCopy(deps, volume, signal) : undefined;
      if (copied) local.push(copied.warning);
      if (copied?.stays) continue;
      if (present.has(volume)) await removeKept(volume, () => engine.removeVolume(volume, { signal }));
      await store.remove(volume, { signal });
    }
    report(-1, 'removing old release directories');
    const left = await removeFolders(deployRoot, name, { keep: folder, past }, signal);
    return { left, local: local.map(problemText), ...(local.length > 0 && { warningDetails: local }) };
  },
  undo: null, // it comes after the commit
  // A peer of version 0.1.0 gives no result.
  warnings: (result, node) => {
    const { left = [], local, warningDetails } = clearResult.safeParse(result).data ?? {};
    const warnings = [
      ...readWarnings({ warnings: local, warningDetails }),
      ...left.map(keptDirectoryWarning),
    ];
    return warnings.map((warning) => warningOnNode(node, warning));
  },
});

function keptDirectoryWarning({ place, mounted }: Left): Problem {
  const text =
    mounted === undefined
      ? {
          message: `Files that were written to the directory of an earlier release are now in ${place}.`,
          fix: 'Copy the files that you need, then remove the directory.',
        }
      : {
          message: `${place} was not removed, because something is mounted in it.`,
          fix: `Run \`umount ${mounted.join(' ')}\`. Then remove the directory, or let the next deploy remove it.`,
        };
  return createWarning('release-directory-kept', { subject: place, ...text });
}

/**
 * Copies a volume of Docker's own driver into the store: it may be the only copy of a database
 * whose driver was forgotten. One that can't be copied stays. Undefined: nothing is to keep.
 */
async function keepCopy(
  { engine, store }: VolumeDeps,
  volume: string,
  signal: AbortSignal,
): Promise<{ warning: Problem; stays: boolean } | undefined> {
  const found = await engine.localVolume(volume, { signal });
  if (found === undefined || wantsNoSnapshots(found.labels)) return undefined;
  try {
    const kept = await store.keepFolder(volume, found.folder, { label: REMOVED, signal });
    if (kept === null) return undefined;
    const message = `Volume ${volume} did not move with the app. Its data is saved in snapshot ${kept}.`;
    return { warning: createWarning('volume-saved', { volume, subject: kept, message }), stays: false };
  } catch (thrown) {
    signal.throwIfAborted();
    const warning = createWarning('volume-not-saved', {
      volume,
      message: joinSentences([
        `Volume ${volume} did not move with the app, and stays because it cannot be saved as a snapshot: ${asCoveyError(thrown).message}`,
        'The app uses it again if it returns to this node.',
      ]),
      fix: `This is the only copy of the data. Back it up before you run \`docker volume rm ${volume}\`.`,
    });
    return { warning, stays: true };
  }
}

function heldBy(volume: string, holders: readonly { name: string }[]): CoveyError {
  const names = holders.map(({ name }) => name).join(' ');
  return new CoveyError(
    'conflict',
    `Cannot remove volume ${volume}, because a container still uses it: ${names}.`,
    {
      hint: `Run \`docker rm --force ${names}\`. covey then removes the volume automatically.`,
    },
  );
}

/**
 * Keeps a snapshot of the volume, unless one has that state. Where another node has taken over,
 * that one has to have it too: else it is put aside, since somebody must hear of it. This may be
 * tried again and again: while the volume is held, one snapshot of it is enough.
 */
async function keepState(
  { store, isShared }: ClearDeps,
  volume: string,
  { leftTo, isHeld, signal }: { leftTo: string; isHeld: boolean; signal: AbortSignal },
): Promise<void> {
  const isState = (name: string) => isUnchangedSince(store, volume, name, { signal });
  const isEnough = (name: string) => (isHeld ? isMadeOf(store, volume, name, { signal }) : isState(name));
  const newest = await store.newest(volume);
  if (leftTo === '') {
    if (newest === null || !(await isEnough(newest.name))) await store.snapshot(volume, { signal });
    return;
  }
  if (newest !== null && isShared(newest.name, leftTo) && (await isState(newest.name))) return;
  const aside = (await store.snapshots(volume)).findLast(
    ({ kind, mark }) => kind === 'aside' && mark === DIVERGED,
  );
  if (aside === undefined || !(await isEnough(aside.name)))
    await store.snapshot(volume, { signal, label: DIVERGED });
}
