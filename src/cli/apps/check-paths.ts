import { relative } from 'node:path';
import { pathExists } from '../../lib/files.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import { pathInRoot } from '../up/project-directory.ts';
import { type ReferencedPath, referencedPathsOf } from '../up/referenced-paths.ts';

/** Docker creates a directory for a missing mount, which is wrong only if it should be a file. */
const FILE_NAME = /[^/.]\.(?!d$)[a-z]\w{0,9}$|file$/i;

/**
 * Returns a warning for each path that a model without settings needs, and that the repository does
 * not contain. With settings, the summary reports these paths.
 */
export async function missingPathWarnings(config: unknown, root: string): Promise<Problem[]> {
  const missing: string[] = [];
  const warnings: Problem[] = [];
  for (const reference of referencedPathsOf(config)) {
    // A missing build context also explains its Dockerfile.
    if (missing.some((each) => pathInRoot(each, reference.path) !== undefined)) continue;
    const message = await describeMissing(reference, root);
    if (message === undefined) continue;
    missing.push(reference.path);
    const fix = 'Add the path to the repository, or correct it in the compose file.';
    warnings.push(createWarning('path-missing', { subject: relative(root, reference.path), message, fix }));
  }
  return warnings;
}

async function describeMissing(
  { kind, path, owner }: ReferencedPath,
  root: string,
): Promise<string | undefined> {
  const inRoot = pathInRoot(root, path);
  if (inRoot === undefined)
    return kind === 'build context'
      ? `The build context ${relative(root, path)} of ${owner} is outside the repository.`
      : undefined;
  // BuildKit also accepts the default name in lower case.
  if ((await pathExists(path)) || (await pathExists(path.replace(/\/Dockerfile$/, '/dockerfile'))))
    return undefined;
  if (kind !== 'mounted path') return `The ${kind} ./${inRoot} of ${owner} does not exist.`;
  return FILE_NAME.test(inRoot)
    ? `The file ./${inRoot} that ${owner} mounts does not exist, so Docker creates a directory there.`
    : undefined;
}
