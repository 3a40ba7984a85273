import { readdir, rm, symlink, writeFile } from 'node:fs/promises';
import { basename, join, normalize } from 'node:path';
import type { ProjectModel } from '../../../app/compose/model.ts';
import { allowedHostEntriesOf } from '../../../app/definition/allowed-hosts.ts';
import { projectOf } from '../../../app/identity.ts';
import { appModelOf } from '../../../app/model.ts';
import { deployDirectory } from '../../../app/record.ts';
import type { VariableSet } from '../../../app/settings/variables.ts';
import { referencedHostPaths } from '../../../app/tenant/policy.ts';
import { findEscapingPaths } from '../../../docker/compose/checkout.ts';
import { createIsolatedCopy } from '../../../docker/compose/isolated-copy.ts';
import { serializeModel, unescapeDollars } from '../../../docker/compose/model.ts';
import { PINNED_FILE } from '../../../docker/compose/pinned.ts';
import {
  readPinnedModel,
  writeCoveyEnvLines,
  writePinnedModel,
} from '../../../docker/compose/release-files.ts';
import { removeReleaseSettings } from '../../../docker/compose/release-settings.ts';
import { type RevealedRelease, revealValues } from '../../../docker/compose/settings/concealed.ts';
import { createValueRedactor } from '../../../docker/compose/settings/redact.ts';
import { valueDirectoryOf } from '../../../docker/compose/settings/value-files.ts';
import { linkDataFiles, prepareMountedFiles } from '../../../docker/data-file-links.ts';
import type { Engine } from '../../../docker/engine.ts';
import { retainedImageId, retainedImageName } from '../../../docker/images/image-name.ts';
import { updateStoredConfigs } from '../../../docker/stored-configs.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { ifExists } from '../../../lib/files.ts';
import type { Problem } from '../../../lib/problem.ts';
import { parseVolumePart } from '../../../lib/volume-parts.ts';
import { createWarning } from '../../../lib/warnings.ts';
import { resolveVolumePart } from '../../../volumes/parts.ts';
import {
  type NodeSecretFiles,
  parseVariableSet,
  secretNameOfVersion,
  type WriteSecret,
} from '../../secrets/index.ts';
import type { CopyContents, CopySource } from './copy.ts';
import type { CopyMember } from './linked-apps.ts';

export interface PrepareCopyDeps {
  deployRoot: string;
  engine: Engine;
  secrets: Pick<NodeSecretFiles, 'directory'>;
}

interface PreparedCopy {
  releaseDir: string;
  warnings: Problem[];
  /** The parts of the app that the copy runs without, as phrases. */
  lacking: string[];
  /** The external hosts that the copy can reach, as the compose file lists them. */
  allowedHosts: string[];
  /** Removes the values of the app's variables from the output of compose and of the containers. */
  redact: (text: string) => string;
}

/** Rewrites the release in `workDir` so that it starts an isolated copy, and creates its secret files. */
export async function prepareCopy(
  { deployRoot, engine, secrets }: PrepareCopyDeps,
  source: CopySource,
  contents: CopyContents,
  {
    member,
    workDir,
    put,
    signal,
  }: { member: CopyMember; workDir: string; put: WriteSecret; signal: AbortSignal },
): Promise<PreparedCopy> {
  const { app, origin, hints } = source;
  const { name, record } = contents;
  const { project } = member;
  const originalDir = deployDirectory(deployRoot, name, record);
  const releaseDir = join(workDir, 'release', basename(originalDir));
  const pinned = await readPinnedModel(releaseDir);
  if (pinned === undefined)
    throw new CoveyError('failed', `${origin} does not contain a release that can be started.`, {
      hint: hints.release,
    });
  const variables = await readCopyVariables(source, contents);
  const revealed = appModelOf(record).adaptsProject ? revealValues(pinned, variables) : undefined;
  const model = revealed?.model ?? pinned;
  const volumePath = (volume: string) => join(workDir, 'volumes', volume);
  const volumes = (await ifExists(readdir(join(workDir, 'volumes')))) ?? [];
  await linkDataFiles(releaseDir, volumePath);
  await prepareMountedFiles(releaseDir, volumePath);
  const edited = await updateStoredConfigs(releaseDir, async () => unescapeDollars(model));
  const emptyFile = join(workDir, 'nothing');
  await writeFile(emptyFile, '');
  const paths = referencedHostPaths(model).map((path) =>
    normalize(path).replace(originalDir, () => releaseDir),
  );
  const parts = new Map<string, string>();
  for (const name of Object.values(model.volumes ?? {}).flatMap((each) => each?.name ?? [])) {
    const { volume, part } = parseVolumePart(name);
    if (part !== '' && volumes.includes(volume))
      parts.set(name, await resolveVolumePart(volumePath(volume), part));
  }
  const locations = {
    parts,
    leaving: await findEscapingPaths(releaseDir, paths),
    project: projectOf(name),
    secrets: secrets.directory,
    emptyFile,
    release: { original: originalDir, copy: releaseDir },
    volumes: new Map(volumes.map((volume) => [volume, volumePath(volume)])),
  };
  const { allowsHosts } = source;
  const copy = createIsolatedCopy(model, locations, {
    stoppedServices: contents.stoppedServices,
    allowsHosts,
    project,
    links: member,
  });
  // A missing image is fetched from another node when the copy starts.
  for (const [copyImage, savedImage] of copy.images) {
    const currentImage = retainedImageName(projectOf(app), retainedImageId(savedImage) ?? '');
    for (const image of new Set([savedImage, currentImage]))
      if (await engine.imageId(image, { signal })) await engine.tagImage(image, copyImage, { signal });
  }
  for (const file of copy.secrets) {
    const value = await contents.readSecret(file.name);
    if (value !== undefined) await put(file, value);
    else if (!file.optional)
      throw new CoveyError('failed', `${origin} does not contain the secret ${file.name}.`, {
        hint: hints.secret(file.name),
      });
  }
  const directories = { project, release: releaseDir, secrets: secrets.directory };
  if (revealed) await writeCopyWithValues(copy.config, revealed.files, directories, put);
  else await writePinnedModel(releaseDir, project, copy.config);
  return {
    releaseDir,
    allowedHosts: allowsHosts ? allowedHostEntriesOf(model) : [],
    warnings: [
      ...copy.missing.map(source.missingPathWarning),
      ...copy.omitted.map(omittedKeyWarning),
      ...edited,
    ],
    lacking: [
      ...copy.omitted.map((key) => `\`${key}\``),
      ...copy.missing.map((path) => `the host path ${path}`),
      ...new Set(member.missingTargets.map((target) => `the link to ${target}`)),
    ],
    redact: createValueRedactor(variables?.variables ?? [], [app, project, ...Object.keys(record.ct)]),
  };
}

const omittedKeyWarning = (key: string): Problem =>
  createWarning('preview-key-omitted', { subject: key, message: `The copy runs without \`${key}\`.` });

/**
 * Returns the variables of a copy's release, or undefined if it has none.
 * Errors: `failed` if the source does not contain them, `invalid`.
 */
async function readCopyVariables(
  { app, origin, hints }: CopySource,
  { record, readSecret }: CopyContents,
): Promise<VariableSet | undefined> {
  const version = record.settings?.variables?.version;
  if (version === undefined) return undefined;
  const value = await readSecret(secretNameOfVersion(version));
  if (value === undefined)
    throw new CoveyError('failed', `${origin} does not contain the app's variables.`, {
      hint: hints.variables,
    });
  return parseVariableSet(app, value);
}

/**
 * Writes the model of a copy and its value files to memory. The pinned file of the copy's
 * release becomes a link to that model, so no value reaches the disk.
 */
async function writeCopyWithValues(
  model: ProjectModel,
  files: RevealedRelease['files'],
  directories: { project: string; release: string; secrets: string },
  put: WriteSecret,
): Promise<void> {
  const directory = valueDirectoryOf(directories.secrets, directories.project);
  const modelFile = { path: PINNED_FILE, content: serializeModel(model), uid: 0, gid: 0, mode: 0o600 };
  for (const { path, content, ...ownership } of [...files, modelFile]) {
    const name = basename(path);
    await put({ ...ownership, name, path: join(directory, name) }, Buffer.from(content));
  }
  await removeReleaseSettings(directories.release);
  await rm(join(directories.release, PINNED_FILE));
  await symlink(join(directory, PINNED_FILE), join(directories.release, PINNED_FILE));
  await writeCoveyEnvLines(directories.release, directories.project);
}
