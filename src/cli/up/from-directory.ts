import type { Command } from 'commander';
import { otherAppError } from '../../access/deploy-token.ts';
import type { PathSetting } from '../../app/settings/settings.ts';
import { defaultDriver } from '../../config/schema.ts';
import type { SettingsReply__Output as SettingsReply } from '../../generated/covey/v1/SettingsReply.ts';
import type { UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import { acceptWarnings, splitAcceptedWarnings } from '../../lib/accepted-warnings.ts';
import { formatSize } from '../../lib/bytes.ts';
import { CoveyError, ignoreCode } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { assertCanConfirm } from '../operate.ts';
import { countText, indentMessage, printJson, sanitizeLine } from '../output.ts';
import { terminalPrompt } from '../prompt.ts';
import { type CliSession, interruptible, withPeer } from '../session.ts';
import { type AnalyzedApp, analyzeDirectory, type DirectoryAnalysis } from './analyze.ts';
import { deployWithSettings, printLocalWarnings, printNote } from './deploy.ts';
import { assertSeedsAreIdle } from './live-data.ts';
import { type DirectoryInVolume, describeLocalDataChanges } from './local-data-changes.ts';
import { STAND_IN_VALUE } from './local-variables.ts';
import { withPlainAppName } from './new-app-secrets.ts';
import { withOrigin } from './origin/compare-origins.ts';
import { readLocalOrigin } from './origin/local-origin.ts';
import { describeOtherOrigin, describeOtherSource, storedOriginsOf } from './origin/other-project.ts';
import { sourceHistoryOf } from './pushed-source.ts';
import { askAboutSharedStorage } from './questions.ts';
import { ignoredShellWarnings } from './shell-variables.ts';
import { type DirectoryToDeploy, defaultAppName, openSource } from './source.ts';
import { confirmReplacement, findUpTarget, placementRequestOf, type UpTarget } from './target.ts';
import type { UpFlags } from './up-flags.ts';
import { type PreparedUpload, prepareUpload, scanUpload } from './upload/prepare-upload.ts';
import { sendUpload } from './upload/send-upload.ts';
import { isStoredIn, type StoredData, uploadPathsOf } from './upload-selection.ts';

/**
 * `covey up [DIR]`: analyzes the directory, uploads it, and deploys the upload.
 * @param isSourceChange true if the user has asked for another directory, with `covey app source`
 */
export async function upFromDirectory(
  command: Command,
  argument: string | undefined,
  flags: UpFlags,
  isSourceChange = false,
): Promise<void> {
  const source = await interruptible((signal) => openSource(argument, flags, signal));
  const name = defaultAppName(source);
  await withPeer(command, async (session) => {
    const { connection, signal } = session;
    const history = flags.name === undefined ? await sourceHistoryOf(source.root, signal) : {};
    const target = await findUpTarget(session, { name, isExplicit: flags.name !== undefined }, history);
    const stored = target.existing?.stored;
    const prompt = flags.yes ? undefined : terminalPrompt(signal);
    const owner = await findOwner(session, target);
    const baseDomain = stored
      ? ''
      : (await connection.call(clusterMethods.BaseDomain, {}, { signal })).domain;
    const app = { name: target.name, driver: defaultDriver, stored, owner, baseDomain, prompt };
    const analysis = await analyzeDirectory(source, app, signal);
    assertDeployable(analysis);
    printLocalWarnings(
      session,
      target.name,
      ignoredShellWarnings(analysis.result.summary, analysis.variables),
    );
    if (stored === undefined) assertCanConfirm(flags);
    const { root } = source;
    if (source.isExport && (await needsImport(root, analysis, target, signal))) {
      const { upLargeExport } = await import('../export/large-export.ts');
      return await upLargeExport(session, source, { app, flags });
    }
    // This comes first, so that a file edited during the upload is never treated as deployed.
    const uploadWithoutData = await commitWithoutData(root, analysis, stored, signal);
    const { prepared, inVolumes, envInBuilds } = await prepareDirectory(root, analysis, stored, signal);

    const origin = await readLocalOrigin(root, signal, prepared);
    const otherSource = await describeOtherSource(session, { target, analysis });
    const difference =
      otherSource ?? (await describeOtherOrigin(session, { source, target, analysis, origin }));
    const needsConsent = difference !== undefined && (otherSource !== undefined || !isSourceChange);
    if (needsConsent && !(await confirmReplacement(session, { name: target.name, difference }, flags)))
      return;
    // The directories of a replaced project must not replace this one in turn.
    const origins = withOrigin(origin, difference === undefined ? storedOriginsOf(stored) : []);

    const placement = placementRequestOf(flags, stored ? {} : source.extension);
    const { upload, acceptedUploadWarnings } = await uploadSource(session, { prepared, target, placement });
    if (target.existing && !session.json) {
      const project = { app: target.existing.app, root, config: analysis.config };
      for (const note of await describeLocalDataChanges(session, project, inVolumes))
        printNote(session, note);
    }
    const { changes, variables } = analysis;
    const request = {
      ...changes,
      ...placement,
      app: target.name,
      source: { upload, envInBuilds, origins },
      uploadWithoutData,
      acceptedUploadWarnings,
      paths: pathChoicesOf(analysis),
      variables: variables.changes,
      update: flags.update ?? false,
      ...(flags.forceRecreate && { forceRecreate: true }),
      share: flags.share ?? [],
    };
    const { storage = [], folders = [] } = analysis.result.release?.outside ?? {};
    const candidates = [...storage.map(({ key }) => key), ...folders];
    const answered = prompt
      ? await askAboutSharedStorage(
          session,
          { ...request, wait: flags.wait ?? false },
          { candidates, prompt },
        )
      : request;
    await deployWithSettings(session, answered, { ...flags, stored }).catch(async (thrown: unknown) => {
      throw await withPlainAppName(thrown, target.name, session);
    });
  });
}

/** Whether a new app's data exceeds the limits of an upload, or its earlier copy was interrupted. */
async function needsImport(
  root: string,
  analysis: DirectoryAnalysis,
  { existing }: UpTarget,
  signal: AbortSignal,
): Promise<boolean> {
  if (existing) return Boolean(existing.app.importing);
  const paths = await uploadPathsOf(root, analysis, undefined);
  await assertSeedsAreIdle(root, paths.data, signal);
  return (await scanUpload(root, paths, signal).catch(ignoreCode('refused'))) === undefined;
}

/** Returns the tenant whose rules apply to the app, if there is one. */
export async function findOwner(
  { connection, signal }: CliSession,
  { existing }: UpTarget,
): Promise<string | undefined> {
  if (existing) return existing.app.owner || undefined;
  const { name, role, deployApp } = await connection.call(clusterMethods.WhoAmI, {}, { signal });
  if (deployApp) throw otherAppError(deployApp);
  return role === 'tenant' ? name : undefined;
}

/** @throws CoveyError `invalid`, listing all problems */
export function assertDeployable({ result, config, variables, isGuess }: DirectoryAnalysis): void {
  const { dir, problems, summary } = result;
  const hasQuestions = !isGuess && (summary?.questions.length ?? 0) > 0;
  // Only the cluster has some of the values, so only its verdict is reliable.
  const isLeftToCluster =
    variables.isIncomplete && variables.problems.length === 0 && config !== undefined && !hasQuestions;
  if (problems.length === 0 || isLeftToCluster) return;
  const message = [
    `${countText(problems.length, 'problem')} in ${dir}:`,
    ...problems.map(indentMessage),
  ].join('\n');
  // An upstream has no default: a guess could expose a private service.
  const hasDefaults = summary?.questions.some(({ kind }) => kind === 'host-path');
  const defaults = hasDefaults ? ' With `--yes`, each undecided path is treated as `--data`.' : '';
  throw new CoveyError('invalid', message, { hint: `Nothing was sent to the cluster.${defaults}` });
}

/**
 * Returns the user's choices, and the directories that the local analysis has found to be data. The
 * node must agree about those, although it sees only the uploaded part of the directory.
 */
export function pathChoicesOf(analysis: DirectoryAnalysis): PathSetting[] {
  const { changes, result, settings, isGuess } = analysis;
  if (isGuess) return changes.paths;
  const found = (result.summary?.resolvedPaths ?? []).filter(
    ({ path, inferred }) =>
      inferred &&
      path.startsWith('.') &&
      !path.includes(STAND_IN_VALUE) &&
      !settings.paths.some((each) => each.path === path),
  );
  return [...found, ...changes.paths];
}

/** Selects and hashes the files to upload. `stored` is undefined for a new app. */
export async function prepareDirectory(
  root: string,
  analysis: DirectoryAnalysis,
  stored: SettingsReply | undefined,
  signal: AbortSignal,
): Promise<{ prepared: PreparedUpload; inVolumes: DirectoryInVolume[]; envInBuilds: boolean }> {
  const { inVolumes, ...paths } = await uploadPathsOf(root, analysis, stored);
  await assertSeedsAreIdle(root, paths.data, signal);
  // An older app's `COPY . .` has never had the values, and its image may serve the copied files.
  const envInBuilds = stored === undefined || stored.source?.envInBuilds === true;
  const envFiles = paths.envFiles && { ...paths.envFiles, isNamedOnly: !envInBuilds };
  const prepared = await prepareUpload(root, { ...paths, ...(envFiles && { envFiles }) }, signal);
  return { prepared, inVolumes, envInBuilds };
}

interface UploadInput {
  prepared: PreparedUpload;
  target: UpTarget;
  placement: { master?: string; slave?: string };
}

/** Sends the files that the cluster does not have. Returns the upload's commit and its warnings' IDs. */
export async function uploadSource(
  session: CliSession,
  { prepared, target, placement }: UploadInput,
): Promise<{ upload: string; acceptedUploadWarnings: string[] }> {
  const accepted = target.existing?.stored.acceptedUploadWarnings ?? [];
  printLocalWarnings(session, target.name, splitAcceptedWarnings(prepared.warnings, accepted).open);
  const { root, files, bytes } = prepared;
  printNote(session, `Uploading ${sanitizeLine(root)} (${countText(files, 'file')}, ${formatSize(bytes)})`);
  const { commit, sentBytes } = await sendUpload(prepared, { app: target.name, ...placement }, session);
  if (session.json) printJson({ uploaded: { app: target.name, commit, files, bytes, sentBytes } });
  printNote(
    session,
    sentBytes === 0 ? 'The cluster already has these files.' : `Sent ${formatSize(sentBytes)}.`,
  );
  return { upload: commit, acceptedUploadWarnings: acceptWarnings(prepared.warnings) };
}

/**
 * Returns the commit that the same directory will have once its data is in volumes. Returns an empty
 * string if this upload contains no data.
 */
async function commitWithoutData(
  root: string,
  analysis: DirectoryAnalysis,
  existing: StoredData | undefined,
  signal: AbortSignal,
): Promise<string> {
  const paths = analysis.result.summary?.paths ?? [];
  const seeded = paths.filter((path) => path.seed && !isStoredIn(existing, path));
  if (seeded.length === 0) return '';
  const selection = await uploadPathsOf(root, analysis, {
    volumes: [...(existing?.volumes ?? []), ...seeded.flatMap(({ volume }) => volume ?? [])],
    paths: [...(existing?.paths ?? []), ...seeded.map(({ path }) => ({ path, use: 'data' }))],
  });
  return (await prepareUpload(root, selection, signal)).commit;
}

/** Analyzes a directory without questions or output. `upload` sends it, and returns the fields that deploy it. */
export async function prepareSource(source: DirectoryToDeploy, app: AnalyzedApp, signal: AbortSignal) {
  const { root, extension } = source;
  const { name, stored } = app;
  const analysis = await analyzeDirectory(source, app, signal);
  assertDeployable(analysis);
  const uploadWithoutData = await commitWithoutData(root, analysis, stored, signal);
  const { prepared, envInBuilds } = await prepareDirectory(root, analysis, stored, signal);
  const upload = async (session: CliSession): Promise<UpRequest> => {
    const origins = withOrigin(await readLocalOrigin(root, signal, prepared), storedOriginsOf(stored));
    const { commit } = await sendUpload(prepared, { app: name }, session);
    return {
      ...placementRequestOf({}, stored ? {} : extension),
      source: { upload: commit, envInBuilds, origins },
      uploadWithoutData,
      paths: pathChoicesOf(analysis),
    };
  };
  return { analysis, prepared, upload };
}
