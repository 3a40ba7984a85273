import { defaultDriver } from '../../config/schema.ts';
import type { App__Output as App } from '../../generated/covey/v1/App.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { PreviewUpload } from '../../workflows/preview.ts';
import { assertSeesLocalFiles } from '../local-files.ts';
import { loadAppSettings } from '../names/resolve.ts';
import type { CliSession } from '../session.ts';
import { analyzeDirectory } from './analyze.ts';
import { assertDeployable, pathChoicesOf, prepareDirectory, uploadSource } from './from-directory.ts';
import { findSourceDirectory } from './project-directory.ts';

/**
 * Uploads a directory as `covey up` would for the app, but deploys nothing and sends no variables.
 * Errors: `refused` for an app without settings or in covey's container, and those of `covey up`.
 */
export async function uploadForPreview(
  session: CliSession,
  app: App,
  directory: string,
): Promise<PreviewUpload> {
  assertSeesLocalFiles('app preview APP DIRECTORY');
  const { signal } = session;
  const stored = await loadAppSettings(app.name, session);
  if (!stored.hasSettings)
    throw new CoveyError(
      'refused',
      `Cannot preview a directory, because \`covey up\` did not create ${app.name}.`,
      {
        hint: `Specify a branch, or run \`covey app adopt ${app.name}\` first.`,
      },
    );
  // A preview cannot write to host paths, so it needs no questions about them.
  const source = { ...(await findSourceDirectory(directory, {})), flags: { yes: true }, extension: {} };
  const analyzed = { name: app.name, driver: defaultDriver, stored, owner: app.owner || undefined };
  const analysis = await analyzeDirectory(source, analyzed, signal);
  assertDeployable(analysis);
  const { prepared } = await prepareDirectory(source.root, analysis, stored, signal);
  const target = { name: app.name, existing: { app, stored } };
  const { upload } = await uploadSource(session, { prepared, target, placement: {} });
  const paths = pathChoicesOf(analysis).map(({ path, use, inferred = false, file = '' }) => ({
    path,
    use,
    inferred,
    file,
  }));
  return { upload, paths };
}
