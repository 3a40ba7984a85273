import { createHash } from 'node:crypto';
import { readdir, readFile, stat } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { createGzip } from 'node:zlib';
import { pack } from 'tar-stream';
import { CoveyError } from '../../lib/errors.ts';
import { isAccessible } from '../../lib/files.ts';

/** The root directory of the installed package, or of a checkout. */
const packageRoot = fileURLToPath(new URL('../../..', import.meta.url));

/** The files of this version of covey that a node needs, as an archive for `tar -xz`. */
export interface NodeFiles {
  archive: Uint8Array;
  /** Depends only on the names and contents of the files. */
  digest: string;
}

/** Archives the package. Errors: `refused` in a checkout in which no package was built. */
export async function archiveNodeFiles(root = packageRoot): Promise<NodeFiles> {
  if (!(await isAccessible(join(root, 'dist/peer.js')))) {
    throw new CoveyError('refused', `Cannot install covey on a node: ${root} contains no built package.`, {
      hint: 'Build the package and install the CLI from it with `npm pack && npm install -g ./covey-*.tgz`.',
    });
  }
  const paths = (
    await Promise.all((await packagePaths(root)).map((part) => listFiles(join(root, part))))
  ).flat();
  const hash = createHash('sha256');
  const tar = pack();
  const archive = buffer(tar.pipe(createGzip()));
  for (const path of paths.sort()) {
    const name = relative(root, path).replaceAll('\\', '/');
    // A checkout has sources in these directories, which are not part of the package.
    if (/[.]ts$/.test(name)) continue;
    const content = await readFile(path);
    hash.update(`${name}\0${content.length}\0`).update(content);
    const mode = /^(bin|node)[/]/.test(name) ? 0o755 : 0o644;
    await new Promise<void>((resolve, reject) => {
      tar.entry({ name, mode, uid: 0, gid: 0, mtime: new Date(0) }, content, (error) =>
        error ? reject(error) : resolve(),
      );
    });
  }
  tar.finalize();
  return { archive: await archive, digest: hash.digest('hex') };
}

/**
 * Returns the package's files and directories, so that nodes get the same files that users install.
 */
async function packagePaths(root: string): Promise<string[]> {
  const { files }: { files: string[] } = JSON.parse(await readFile(join(root, 'package.json'), 'utf8'));
  // A glob pattern is reduced to the directory that it starts with.
  return ['package.json', 'LICENSE', ...files.map((each) => each.replace(/[/][^/]*[*].*$/, ''))];
}

async function listFiles(path: string): Promise<string[]> {
  if (!(await stat(path)).isDirectory()) return [path];
  const entries = await readdir(path, { recursive: true, withFileTypes: true });
  return entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
}
