// Compares and uploads the directory of an app in a cluster file.

import { realpath } from 'node:fs/promises';
import { join, posix } from 'node:path';
import type { Description } from '../../app/description/table.ts';
import type { UploadOrigin } from '../../app/settings/upload-origin.ts';
import { defaultDriver } from '../../config/schema.ts';
import type { AppDescription__Output as AppDescription } from '../../generated/covey/v1/AppDescription.ts';
import type { UpRequest } from '../../generated/covey/v1/UpRequest.ts';
import { CoveyError, ignoreCode } from '../../lib/errors.ts';
import { isDirectory, pathExists } from '../../lib/files.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import type { CliSession } from '../session.ts';
import type { GitStateReader } from '../up/upload/git-state.ts';
import type { PreparedUpload } from '../up/upload/prepare-upload.ts';
import { prepareUpload } from '../up/upload/prepare-upload.ts';

export interface DirectorySource {
  /** False if the app runs these files. */
  isChanged: boolean;
  /** The variables of the env files in the directory that the cluster file does not list. */
  envFiles: Record<string, Record<string, string>>;
  /** The links in `x-covey`. */
  links: string[];
  /** Sends the files, and returns the fields of the request that deploys them. */
  upload(session: CliSession): Promise<UpRequest>;
}

interface DirectoryInput {
  name: string;
  directory: string;
  owner: string | undefined;
  settings: Description;
  current: AppDescription | undefined;
  readGitState: GitStateReader;
}

/** Errors: `not-found` for a missing directory, and `invalid` for an invalid project. */
export async function compareDirectory(session: CliSession, input: DirectoryInput): Promise<DirectorySource> {
  if (!(await isDirectory(input.directory)))
    throw new CoveyError('not-found', `The directory ${input.directory} does not exist.`);
  const root = await realpath(input.directory);
  const analyze = () => analyzeSource(session, root, input);
  if (!(await hasUploadedFiles(root, input, session.signal))) return await analyze();
  return {
    isChanged: false,
    envFiles: {},
    links: [],
    upload: async (other) => (await analyze()).upload(other),
  };
}

/** Recognizes most unchanged directories without Compose, which takes ten times as long. */
async function hasUploadedFiles(
  root: string,
  { settings, current, readGitState }: DirectoryInput,
  signal: AbortSignal,
) {
  if (!current?.upload) return false;
  const stored: Description = JSON.parse(current.settings);
  const inProject = (path: string) => posix.join(stored.path ?? '', path);
  const envFiles = [inProject('.env'), ...Object.keys(stored['env-files'] ?? {})];
  for (const file of envFiles)
    if (!settings['env-files']?.[file] && (await pathExists(join(root, file)))) return false;
  const omit = [...envFiles, ...current.dataPaths.map(inProject)];
  const paths = { omit, data: [], required: [], gitState: await readGitState(root) };
  const prepared = await prepareUpload(root, paths, signal)
    .catch(ignoreCode('invalid'))
    .catch(ignoreCode('refused'));
  return prepared !== undefined && isDeployed(prepared, current.upload.origins[0]);
}

/** Compares what git stores of the files: their names, their contents, and whether they are executable. */
export const isDeployed = (
  { digest, executables }: Pick<PreparedUpload, 'digest' | 'executables'>,
  origin: Pick<UploadOrigin, 'files' | 'executables'> | undefined,
): boolean => digest === origin?.files && executables === (origin.executables || executables);

async function analyzeSource(
  session: CliSession,
  root: string,
  input: DirectoryInput,
): Promise<DirectorySource> {
  const { name, owner, settings, current } = input;
  const { connection, signal } = session;
  const [{ prepareSource }, { openSource }] = await Promise.all([
    import('../up/from-directory.ts'),
    import('../up/source.ts'),
  ]);
  const stored = current && (await connection.call(clusterMethods.Settings, { app: name }, { signal }));
  const baseDomain = stored ? '' : (await connection.call(clusterMethods.BaseDomain, {}, { signal })).domain;
  const set = Object.entries(settings).map(([key, value]) => `${key}=${JSON.stringify(value)}`);
  const source = await openSource(root, { set }, signal);
  // The nodes in the cluster file replace those in `x-covey`.
  const extension = (settings.master ?? settings.replica ?? null) === null ? source.extension : {};
  const app = { name, driver: defaultDriver, stored, owner, baseDomain };
  const { analysis, prepared, upload } = await prepareSource({ ...source, extension }, app, signal);
  const local = analysis.variables.known.filter(({ file }) => file !== '' && !settings['env-files']?.[file]);
  const byFile = [...Map.groupBy(local, ({ file }) => file)];
  return {
    isChanged: !isDeployed(prepared, current?.upload?.origins[0]),
    envFiles: Object.fromEntries(
      byFile.map(([file, variables]) => [
        file,
        Object.fromEntries(variables.map(({ name: key, value }) => [key, value])),
      ]),
    ),
    links: Object(analysis.result.release?.declared).links ?? [],
    upload,
  };
}
