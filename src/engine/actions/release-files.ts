// The steps that compare and update the volumes with code.
import { posix } from 'node:path';
import { z } from 'zod';
import { codeVolumesOf } from '../../app/settings/data/whole-mounts.ts';
import { appSummarySchema, summaryPathsOf } from '../../app/settings/summary.ts';
import { findConflicts, hasAppFiles, ignoreAbsent } from '../../docker/code-volumes/changes.ts';
import { readCodeState } from '../../docker/code-volumes/index-file.ts';
import { readReleaseListing } from '../../docker/code-volumes/listing.ts';
import { spelledPathOf, updateReleaseFiles } from '../../docker/code-volumes/release-update.ts';
import { ENV_FILE, readPinnedModel } from '../../docker/compose/release-files.ts';
import type { MountAccess } from '../../docker/mount-access.ts';
import { openDirectory } from '../../lib/file-copy/directory.ts';
import { toByteString } from '../../lib/file-copy/entries.ts';
import { assertReleaseDir } from '../../lib/release-dirs.ts';
import { CODE_PART } from '../../lib/volume-parts.ts';
import { warningFields } from '../../lib/warnings.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import { warningsOfResult } from '../results.ts';
import { readRunningListing } from './code-volume-copy.ts';
import { seedDataParts } from './data-parts.ts';
import { defineNodeStep } from './kind.ts';

type Store = Pick<VolumeStore, 'volumePath' | 'exists'>;

/** Like `updateReleaseFiles`, for the volumes of this node. */
export const updateStoredCode = (
  store: Store,
  dir: string,
  options: { signal: AbortSignal; rejectsFor?: string | undefined },
) => updateReleaseFiles(dir, { ...options, volumePath: (volume) => store.volumePath(volume) });

/** Gives the volumes with code the files of a release. Undo: gives them those of the previous one. */
export const filesStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('files'),
    folder: z.string(),
    /** The directory of the previous release, if that has run on this node. */
    before: z.string().optional(),
    /** The data paths that are new to an existing volume. They are seeded if it does not have them. */
    newPaths: z.array(z.string()),
    /** The name of the app, if the step must fail instead of replacing a file that it has changed. */
    rejectsFor: z.string().optional(),
  }),
  run: async (
    { store, mountAccess }: { store: Store; mountAccess: MountAccess },
    { folder, newPaths, rejectsFor },
    { signal },
  ) => {
    const warnings = await updateStoredCode(store, folder, { signal, rejectsFor });
    const paths = summaryPathsOf(await readPinnedModel(folder)).filter(({ path }) => newPaths.includes(path));
    for (const volume of new Set(paths.flatMap((path) => path.volume ?? []))) {
      const request = { releaseDir: folder, volume, only: newPaths, isTenant: false, mountAccess };
      if (await store.exists(volume)) await seedDataParts(request, store.volumePath(volume), signal);
    }
    return warnings.length > 0 ? warningFields(warnings) : undefined;
  },
  warnings: warningsOfResult,
  undo: async ({ store }, { before }, _result, { signal }) => {
    const warnings = before === undefined ? [] : await updateStoredCode(store, before, { signal });
    return warnings.map(
      ({ message }) => `put the previous release's files back. ${message.replace(/\.$/, '')}`,
    );
  },
});

export const fileConflictsResult = z.object({
  /** The files that both the app and the new release have changed, as `--data` spells them. */
  conflicts: z.array(z.string()),
  /** The volumes among `dropped` that have nothing but the files of a release. */
  unwritten: z.array(z.string()),
});

/** A report needs no more, and the result is stored in Consul. */
const MAX_CONFLICTS = 100;

/** Compares a fetched release with the files of the running app. Result: `fileConflictsResult`. */
export const fileConflictsStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('file-conflicts'),
    folder: z.string(),
    before: z.string(),
    summary: appSummarySchema.pick({ paths: true, disposablePaths: true }),
    /** New volume -> the path in a release directory from which it gets the app's files. */
    copied: z.record(z.string(), z.string()),
    /** The volumes that the new release does not have. */
    dropped: z.array(z.string()),
  }),
  run: async ({ store, deployRoot }: { store: Store; deployRoot: string }, action, { signal }) => {
    const { folder, before, summary, copied, dropped } = action;
    for (const dir of [folder, before]) assertReleaseDir(deployRoot, dir);
    const conflicts: string[] = [];
    for (const code of codeVolumesOf(summary.paths)) {
      const directory = store.volumePath(code.volume);
      const root = copied[code.volume] ?? posix.join(directory, CODE_PART);
      await using parent = await openDirectory(Buffer.from(posix.dirname(root))).catch(ignoreAbsent);
      if (parent === undefined) continue;
      const running = code.volume in copied ? await readRunningListing(before, code, signal) : undefined;
      // The `.env` of a release directory has covey's lines.
      const base = running
        ? { ...running, data: [...running.data, ENV_FILE] }
        : await readCodeState(directory);
      const next = await readReleaseListing(folder, code, signal, summary);
      const found = await findConflicts({ parent, name: toByteString(posix.basename(root)) }, base, next);
      conflicts.push(...found.map((path) => spelledPathOf(code, path)));
    }
    const unwritten: string[] = [];
    for (const { volume } of codeVolumesOf(summaryPathsOf(await readPinnedModel(before)))) {
      if (!dropped.includes(volume) || !(await store.exists(volume))) continue;
      await using parent = await openDirectory(Buffer.from(store.volumePath(volume)));
      const state = await readCodeState(store.volumePath(volume));
      if (!(await hasAppFiles({ parent, name: CODE_PART }, state))) unwritten.push(volume);
    }
    return { conflicts: conflicts.slice(0, MAX_CONFLICTS), unwritten };
  },
  undo: null,
});
