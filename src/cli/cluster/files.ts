import { createHash } from 'node:crypto';
import { readdir, readFile, stat } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { createGzip } from 'node:zlib';
import { pack } from 'tar-stream';
import { CoveyError } from '../../lib/errors.ts';

/** The folder of the package, or of a checkout. */
const own = fileURLToPath(new URL('../../..', import.meta.url));

/** The files of this covey that a node needs, as `tar -xz` takes them. */
export interface NodeFiles {
  archive: Uint8Array;
  /** The same for the same files. */
  digest: string;
}

/** Errors: `refused` in a checkout of which no package was made. */
export async function nodeFiles(root = own): Promise<NodeFiles> {
  const hasPackage = await stat(join(root, 'dist/peer.js')).then(
    () => true,
    () => false, // whatever keeps it from being looked at, it can't be sent
  );
  if (!hasPackage) {
    throw new CoveyError('refused', `Cannot install covey on a node: ${root} contains no built package.`, {
      hint: 'Build the package and install the CLI from it with `npm pack && npm install -g ./covey-*.tgz`.',
    });
  }
  const paths = (await Promise.all((await partsOf(root)).map((part) => filesBelow(join(root, part))))).flat();
  const hash = createHash('sha256');
  const tar = pack();
  const archive = buffer(tar.pipe(createGzip()));
  for (const path of paths.sort()) {
    const name = relative(root, path).replaceAll('\\', '/');
    // A checkout has sources there, which the package has not.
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

/** Files and folders of the package: a node's image is made of the same as what users install. */
async function partsOf(root: string): Promise<string[]> {
  const { files }: { files: string[] } = JSON.parse(await readFile(join(root, 'package.json'), 'utf8'));
  // Of a pattern the folder that it begins with.
  return ['package.json', 'LICENSE', ...files.map((each) => each.replace(/[/][^/]*[*].*$/, ''))];
}

async function filesBelow(path: string): Promise<string[]> {
  if (!(await stat(path)).isDirectory()) return [path];
  const entries = await readdir(path, { recursive: true, withFileTypes: true });
  return entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
}
