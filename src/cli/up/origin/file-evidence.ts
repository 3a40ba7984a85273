import { stat } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { load, YAMLException } from 'js-yaml';
import type { UploadOrigin } from '../../../app/settings/upload-origin.ts';
import { withStrictIndentation } from '../../../lib/compose-yaml.ts';
import { type FileVersions, isEdited, linesOf } from './running-files.ts';
import { SITE_VARIABLE } from './site-variables.ts';

/** The files that describe a project. Unlike its other files, the running app does not rewrite them. */
const PROJECT_FILE = /(compose[^/]*\.ya?ml|(^|\/)(Dockerfile|package\.json))$/;

/**
 * Returns a sentence about a difference between the files that an edit of one project rarely makes.
 * @param uploadedAt the time of the running upload's first deploy, or 0 if it is unknown
 */
export async function findFileEvidence(
  versions: readonly FileVersions[],
  {
    root,
    composeFiles,
    origin,
    uploadedAt,
  }: { root: string; composeFiles: readonly string[]; origin: UploadOrigin; uploadedAt: number },
): Promise<string | undefined> {
  // `blog/docker` may be `shop/docker` with one word replaced.
  const newNames = [posix.dirname(origin.directory), origin.remote]
    .map((path) => posix.basename(path).toLowerCase())
    .filter(
      (name) => name.length > 2 && !versions.some(({ running }) => running.toLowerCase().includes(name)),
    );
  for (const each of versions.filter((one) => one.local !== '' && isEdited(one))) {
    const name = newNames.find((word) => replacesWord(each, word));
    if (name !== undefined) return `The local ${each.file} has "${name}" in place of another name.`;
    if (!PROJECT_FILE.test(each.file) && !composeFiles.includes(each.file)) continue;
    const [running, local] = [identitiesIn(each.running), identitiesIn(each.local)];
    const [key] = [...running].find(([path, value]) => (local.get(path) ?? value) !== value) ?? [];
    if (key !== undefined) return `The value of ${key} in ${each.file} differs.`;
    // Unlike the modification time, no copy or archive can set this time back.
    if ((await stat(join(root, each.file))).ctimeMs < uploadedAt)
      return `The local ${each.file} differs, although it has not changed since the app was uploaded.`;
  }
  return undefined;
}

/** Whether a local line is a running line in which `word` has replaced another word. */
function replacesWord({ running, local }: FileVersions, word: string): boolean {
  const [before, after] = [linesOf(running.toLowerCase()), new Set(linesOf(local.toLowerCase()))];
  const removed = before.filter((line) => !after.has(line));
  return [...after].some((line) => {
    const [start = '', ...rest] = line.split(word);
    if (rest.length === 0) return false;
    return removed.some((old) => {
      const oldWord = /^[a-z][a-z0-9]*/.exec(old.slice(start.length))?.[0];
      return oldWord !== undefined && old === [start, ...rest].join(oldWord);
    });
  });
}

/** Returns the project's name, its images' names and its literal site variables, by their paths. */
function identitiesIn(text: string): Map<string, string> {
  const found = new Map<string, string>();
  const visit = (path: readonly string[], value: unknown): void => {
    const key = path.at(-1) ?? '';
    if (Array.isArray(value)) {
      const pairs = key === 'environment' ? value.map((entry) => `${entry}`.split(/=(.*)/s)) : [];
      visit(path, Object.fromEntries(pairs));
    } else if (value instanceof Object) {
      // The deepest identity is services.NAME.environment.VARIABLE.
      for (const [name, inner] of path.length < 4 ? Object.entries(value) : []) visit([...path, name], inner);
    } else {
      const literal = key === 'image' ? imageNameOf(`${value ?? ''}`) : `${value ?? ''}`;
      const identifies = key === 'image' || path.join() === 'name' || SITE_VARIABLE.test(key);
      if (identifies && literal !== '' && !literal.includes('$')) found.set(path.join('.'), literal);
    }
  };
  try {
    visit([], load(withStrictIndentation(text)));
  } catch (thrown) {
    // A Dockerfile, or a compose file with tags such as `!reset`, provides no identities.
    if (!(thrown instanceof YAMLException)) throw thrown;
  }
  return found;
}

/** Drops the registry, the owner and the tag, which one project may change. */
const imageNameOf = (image: string): string => posix.basename(image).replace(/[:@].*/, '');
