import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import { type BytePath, displayPaths, toBytePath } from './byte-path.ts';
import { buildSourcesOf, type ProjectNeeds, type UploadPaths } from './project-needs.ts';
import type { SourceScan } from './scan.ts';
import { isEnvFileName, type LeftOutPaths } from './selection.ts';

/** Returns the warnings about paths that are not uploaded, and about env files that are. */
export function uploadWarnings({ entries, special }: SourceScan, leftOut: LeftOutPaths): Problem[] {
  const envFiles = entries
    .filter(({ path, stats, isData }) => !isData && stats.isFile() && isEnvFileName(path))
    .map(({ path }) => path);
  return [
    ...warningAbout('file-not-deployed', leftOut.ignored, {
      text: 'These ignored paths may be secrets or dumps, so they are not uploaded',
      fix: 'If the app needs one, add the line `!PATH` to .coveyignore.',
    }),
    ...warningAbout('file-not-deployed', leftOut.coveyignored, {
      text: 'The compose project uses paths that .coveyignore leaves out',
      fix: 'If the app needs their content, remove them from .coveyignore.',
    }),
    ...warningAbout('file-not-deployed', leftOut.gitInData, {
      text: 'A `.git` in a data directory cannot be uploaded, so the volume starts without it',
      fix: 'Pack it into an archive, and unpack that in the container with `covey exec APP -- tar -xf ARCHIVE`.',
    }),
    ...warningAbout('file-not-deployed', special, {
      text: 'Sockets, FIFOs and devices are not uploaded',
      fix: 'List them in .coveyignore to remove this warning.',
    }),
    ...warningAbout('variable-visible', envFiles, {
      text: 'These env files are uploaded without encryption, because compose does not read them',
      fix: 'If they contain secrets, name them under `env_file`, or list them in .coveyignore.',
    }),
  ];
}

const COPIED = {
  text: 'A Dockerfile copies these env files, so the image contains their values unencrypted',
  fix: 'If the image does not need them, list them in .dockerignore.',
};

const COPIED_IF_NAMED = {
  text: 'A Dockerfile copies these env files, but in this app it gets their values only if it names the file',
  fix: 'If the build needs the values, add an instruction such as `COPY .env ./`, which stores them in the image unencrypted. Otherwise, list the files in .dockerignore.',
};

/** Returns the warnings about env files that are not uploaded, and that a Dockerfile may copy. */
export function copiedEnvFileWarnings(needs: ProjectNeeds, envFiles: UploadPaths['envFiles']): Problem[] {
  const copied = (files: readonly string[] = []) =>
    files.map(toBytePath).filter((path) => buildSourcesOf(needs, path, false).length > 0);
  return [
    ...warningAbout(
      'variable-visible',
      copied(envFiles?.stored),
      envFiles?.isNamedOnly ? COPIED_IF_NAMED : COPIED,
    ),
    ...warningAbout('file-not-deployed', copied(envFiles?.imported), {
      text: 'A Dockerfile may copy these files, but covey stores only their variables',
      fix: 'If the build needs one, name it under `env_file` in the compose file. Otherwise, list it in .dockerignore.',
    }),
  ];
}

function warningAbout(
  reason: 'file-not-deployed' | 'variable-visible',
  paths: readonly BytePath[],
  { text, fix }: { text: string; fix: string },
): Problem[] {
  if (paths.length === 0) return [];
  const subject = displayPaths(paths);
  return [createWarning(reason, { subject, message: `${text}: ${subject}.`, fix })];
}
