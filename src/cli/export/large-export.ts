// `covey up` in an export whose data exceeds the size of an upload. The calls of an import fill its volumes.
import { join, posix } from 'node:path';
import { isWithin } from '../../app/export/layout.ts';
import { createRootReader } from '../import/copy/host-reader.ts';
import { createVolumeCopy } from '../import/copy/volume-copy.ts';
import { replicateWholeMounts, startImportedApp } from '../import/transfer/finish.ts';
import { withByteProgress } from '../import/transfer/progress.ts';
import type { CliSession } from '../session.ts';
import { type AnalyzedApp, analyzeDirectory } from '../up/analyze.ts';
import { deployWithSettings, printNote } from '../up/deploy.ts';
import { readLocalOrigin } from '../up/origin/local-origin.ts';
import type { DirectoryToDeploy } from '../up/source.ts';
import { placementRequestOf } from '../up/target.ts';
import type { UpFlags } from '../up/up-flags.ts';
import { prepareUpload } from '../up/upload/prepare-upload.ts';
import { sendUpload } from '../up/upload/send-upload.ts';
import { uploadPathsOf } from '../up/upload-selection.ts';
import { localHost } from './destination.ts';

/** Creates the app stopped, copies its data and starts it. Another run resumes an interrupted one. */
export async function upLargeExport(
  session: CliSession,
  source: DirectoryToDeploy,
  { app, flags }: { app: AnalyzedApp; flags: UpFlags },
): Promise<void> {
  const { connection, signal } = session;
  const { root } = source;
  const analysis = await analyzeDirectory(source, { ...app, isImport: true }, signal);
  const copies = (analysis.result.summary?.paths ?? []).flatMap(({ seed, volume, protection }) =>
    seed && volume && protection === 'replicated' ? { seed, volume } : [],
  );
  const selected = await uploadPathsOf(root, analysis, {
    volumes: copies.map(({ volume }) => volume),
    paths: [],
  });
  // The files that the app has written next to its code are uploaded even if git ignores them.
  const written = selected.writable
    .map(({ path }) => path)
    .filter((path) => !copies.some(({ seed }) => isWithin(seed, path)));
  const prepared = await prepareUpload(root, { ...selected, data: written }, signal);
  const placement = placementRequestOf(flags, {});
  const { commit } = await sendUpload(prepared, { app: app.name, ...placement }, session);
  const request = {
    ...analysis.changes,
    ...placement,
    app: app.name,
    source: {
      upload: commit,
      envInBuilds: true,
      origins: [await readLocalOrigin(root, signal, prepared)],
    },
    variables: analysis.variables.changes,
    import: { source: root },
  };
  if (!(await deployWithSettings(session, request, { ...flags, stored: undefined }))) return;

  const reader = createRootReader(process.getuid?.() === 0 ? 'root' : 'sudo');
  for (const { seed, volume } of copies) {
    const exclude = copies.flatMap((each) =>
      each.seed !== seed && isWithin(seed, each.seed) ? posix.relative(seed, each.seed) : [],
    );
    const copy = createVolumeCopy(
      { host: localHost(), connection, app: app.name },
      { hostPath: join(root, seed), volume, exclude },
    );
    printNote(session, `Copying ${seed}`);
    let bytes = 0;
    await withByteProgress(session, seed, (onBytes) => {
      const onTransfer = (more: number) => {
        bytes += more;
        onBytes(bytes);
      };
      return copy({ reader, final: true, signal, onTransfer, onChangedFile: () => undefined });
    });
  }
  await startImportedApp({ session }, app.name);
  await replicateWholeMounts({ session, flags }, app.name);
}
