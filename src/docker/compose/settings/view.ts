import { mkdir, readdir, symlink, writeFile } from 'node:fs/promises';
import { posix } from 'node:path';
import { escapeText } from '../../../app/definition/model-text.ts';
import { ignoreMissing } from '../../../lib/files.ts';

/**
 * Compose loads a project from a view of its source: a temporary directory of links, in which env
 * files and compose files are replaced. The source is never written to. The view also reveals how a
 * path was spelled, because `../x` and `~/x` resolve to places that no absolute path names.
 */
export interface SourceView {
  root: string;
  /** The value of `HOME` for compose. */
  home: string;
  /** Replaces the paths of the view in a text with those of the source. */
  toSource(text: string): string;
  /** Returns a path as `MountFacts` spells it. */
  spell(path: string): string;
  /** Returns a path relative to the root, or undefined if it is outside. */
  inSource(path: string): string | undefined;
}

/** The view is this deep in its directory, so that a path may start with as many `../`. */
const PADDING = '_/'.repeat(12);

export async function createSourceView(
  scratch: string,
  source: { root: string; project: string; home: string; replaced: ReadonlyMap<string, string> },
): Promise<SourceView> {
  const above = posix.join(scratch, 'above');
  const root = posix.join(above, PADDING, 'covey-source');
  const home = posix.join(scratch, 'home');
  await mirror(source.root, root, source.replaced);
  const ancestor = new RegExp(`${RegExp.escape(above)}(?:/_(?=/|$))*(?:/covey-source)?`, 'g');
  const isWithin = (dir: string, path: string) => path === dir || path.startsWith(`${dir}/`);
  return {
    root,
    home,
    toSource: (text) =>
      text
        .replace(ancestor, (path) => escapeText(posix.join(source.root, posix.relative(root, path))))
        .replaceAll(home, () => escapeText(source.home))
        .replace(/^\/\//, (slashes) => (text.startsWith(above) ? '/' : slashes)),
    spell: (path) => {
      const normalized = posix.resolve('/', path);
      if (isWithin(home, normalized)) return `~${normalized.slice(home.length)}`;
      if (!isWithin(above, normalized)) return normalized;
      const relative = posix.relative(posix.join(root, source.project), normalized) || '.';
      return /^\.\.?(\/|$)/.test(relative) ? relative : `./${relative}`;
    },
    inSource: (path) =>
      isWithin(root, posix.resolve('/', path)) ? posix.relative(root, path) || '.' : undefined,
  };
}

/** Links the entries of `from` into `to`, except those that are or contain a replaced file. */
async function mirror(from: string, to: string, replaced: ReadonlyMap<string, string>): Promise<void> {
  await mkdir(to, { recursive: true });
  const byEntry = Map.groupBy(replaced, ([file]) => file.split('/', 1)[0] ?? '');
  const names = (await readdir(from).catch(ignoreMissing)) ?? [];
  const linked = names.filter((name) => !byEntry.has(name));
  await Promise.all(linked.map((name) => symlink(posix.join(from, name), posix.join(to, name))));
  for (const [name, files] of byEntry) {
    const text = replaced.get(name);
    const nested = new Map(files.map(([file, content]) => [file.slice(name.length + 1), content]));
    if (text === undefined) await mirror(posix.join(from, name), posix.join(to, name), nested);
    else await writeFile(posix.join(to, name), text, { flag: 'wx' });
  }
}
