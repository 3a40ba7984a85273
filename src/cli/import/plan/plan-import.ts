import type { ProjectModel } from '../../../app/compose/model.ts';
import { originText, type UploadOrigin, uploadOriginSchema } from '../../../app/settings/upload-origin.ts';
import type { UpRequest } from '../../../generated/covey/v1/UpRequest.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { countText, indentMessage } from '../../output.ts';
import { type PlannedUp, printLocalWarnings, requestUpPlan } from '../../up/deploy.ts';
import { pathChoicesOf } from '../../up/from-directory.ts';
import { comparableRepository } from '../../up/origin/local-origin.ts';
import { placementRequestOf } from '../../up/target.ts';
import { prepareUpload } from '../../up/upload/prepare-upload.ts';
import type { UploadPaths } from '../../up/upload/project-needs.ts';
import { sendUpload } from '../../up/upload/send-upload.ts';
import { uploadPathsOf } from '../../up/upload-selection.ts';
import { type ImportContext, importSourceOf } from '../context.ts';
import { findUnmountedData } from '../discover/directories.ts';
import { currentContainersOf, serviceImagesOf } from '../discover/project.ts';
import { withImportDirectory } from '../scratch.ts';
import { type AnalyzedImport, analyzeImport } from './analyze.ts';
import { type DataMap, type DataMapInput, mapData, otherWriterProblems } from './data-map.ts';
import { describeDifferences } from './differences.ts';
import { downloadSource } from './download.ts';

/** Prints the remote, the path in the repository and the commit. Each is empty without git. */
const READ_REPOSITORY = `for query in 'config --local --get remote.origin.url' 'rev-parse --show-prefix' 'rev-parse -q --verify HEAD'
do printf '%s\\0' "$(git -C "$1" $query 2>/dev/null)"; done`;

/**
 * An import whose source is uploaded. No app has changed, and no local file is needed any longer.
 */
export interface ImportPlan {
  app: string;
  isResumed: boolean;
  request: UpRequest;
  planned: PlannedUp;
  services: ProjectModel['services'];
  /** The ID of the image of each service that has a container. */
  images: Record<string, string>;
  data: DataMap;
  recovered: string[];
  differences: string[];
  /** The volumes that start empty, because a rehearsal must not write to their storage. */
  emptied: string[];
  /** Uploads the source again as it is now, and returns its commit. */
  uploadAgain(): Promise<string>;
}

/**
 * Errors: `invalid` for the project, `conflict` for the name, `refused` if data would be left
 * behind.
 */
export function planImport(context: ImportContext): Promise<ImportPlan> {
  return withImportDirectory(async (scratch) => {
    const { session, project, flags } = context;
    const analyzed = await analyzeImport(context, scratch);
    const { source, target, analysis, excluded } = analyzed;
    const { name: app, existing } = target;
    const mapping = await dataMapInputOf(context, analyzed);
    const local = completeDataMap(context, mapping);

    // The volumes are treated as existing, so that no data directory is uploaded to fill one.
    const volumes = mapping.paths.flatMap(({ volume }) => volume ?? []);
    const selected = await uploadPathsOf(source.root, analysis, { volumes, paths: [] });
    // Files that the app has written into the release are uploaded even if git ignores them.
    const paths: UploadPaths = {
      ...selected,
      data: local.writableInSource,
      // Only root can give the downloaded files the owners that they have on the old host.
      ownersApply: process.getuid?.() === 0,
    };
    const placement = placementRequestOf(flags, existing ? {} : source.extension);
    const upload = async (root: string) => {
      const prepared = await prepareUpload(root, paths, session.signal);
      const { commit } = await sendUpload(prepared, { app, ...placement }, session);
      return { commit, warnings: prepared.warnings };
    };
    const { commit, warnings } = await upload(source.root);
    printLocalWarnings(session, app, warnings);

    const services = analysis.config?.services ?? {};
    const images = Object.fromEntries(
      Object.entries(serviceImagesOf(project)).filter(([name]) => name in services),
    );
    const request: UpRequest = {
      ...analysis.changes,
      ...placement,
      app,
      source: { upload: commit, envInBuilds: true, origins: [await readHostOrigin(context)] },
      paths: pathChoicesOf(analysis),
      variables: analysis.variables.changes,
      acceptDefaults: flags.yes ?? false,
      share: flags.share ?? [],
      import: { source: importSourceOf(context), rehearsal: flags.rehearse ?? false, images },
    };
    // After an interruption, the previous call may still hold the lock.
    const planned = await requestUpPlan(session, { ...request, wait: true });
    if (!planned?.plan.summary) throw new CoveyError('internal', `The plan for ${app} has no summary.`);
    return {
      app,
      isResumed: existing !== undefined,
      request,
      planned,
      services,
      images,
      // The cluster decides which volumes exist, so its summary replaces the local one.
      data: completeDataMap(context, { ...mapping, paths: planned.plan.summary.paths }),
      recovered: analyzed.recovered,
      emptied: analyzed.emptied,
      differences: describeDifferences(services, currentContainersOf(project)),
      uploadAgain: () =>
        withImportDirectory(
          async (next) => (await upload(await downloadSource(context, next, excluded))).commit,
        ),
    };
  });
}

async function dataMapInputOf(
  { host, project, flags, session }: ImportContext,
  { analysis, emptied }: AnalyzedImport,
): Promise<DataMapInput> {
  const paths = analysis.result.summary?.paths ?? [];
  const stored = paths.flatMap(({ path, protection }) => (protection === 'replicated' ? path : []));
  const onNode = (analysis.result.summary?.resolvedPaths ?? []).filter(({ use }) => use === 'host');
  return {
    root: project.root,
    containers: currentContainersOf(project),
    paths,
    accepted: [...(flags.leave ?? []), ...emptied, ...onNode.map(({ path }) => path)],
    unmounted: await findUnmountedData(host, project, stored, session.signal),
  };
}

/** @throws CoveyError `refused` if data would be left behind, or could change after the stop */
function completeDataMap(context: ImportContext, input: DataMapInput): DataMap {
  const map = mapData(input);
  const writers = context.flags.rehearse ? [] : otherWriterProblems(map.copies, context.project.neighbors);
  const problems = [...map.problems, ...writers];
  if (problems.length === 0) return map;
  const title = `${countText(problems.length, 'problem')} with the data of ${importSourceOf(context)}:`;
  throw new CoveyError('refused', [title, ...problems.map(indentMessage)].join('\n'), {
    hint: 'The old app is still running. Run the command again with the flags that you choose.',
  });
}

/** Describes the project's directory on the old host, so that `covey up` recognizes its clones. */
async function readHostOrigin({
  host,
  project: { root },
  session: { signal },
}: ImportContext): Promise<UploadOrigin> {
  const output = await host.run(['sh', '-c', READ_REPOSITORY, 'sh', root], { signal });
  const [url = '', prefix = '', head = ''] = output.split('\0');
  return uploadOriginSchema.parse({
    host: originText(host.name),
    directory: originText(root),
    remote: originText(url && comparableRepository(url)),
    prefix: originText(head && (prefix.replace(/\/$/, '') || '.')),
    head: originText(head),
  });
}
