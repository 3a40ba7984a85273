// Makes `dist/`, what an installed covey runs: the command and the peer as plain JavaScript, with
// all that they import. So the package needs no other one, whose native parts somebody would have
// to compile. A checkout runs its sources instead.
import { readdir, readFile } from 'node:fs/promises';
import { dirname, join, relative, sep } from 'node:path';
import { defineConfig, type Plugin } from 'rolldown';
import { checkoutCommit } from './src/lib/commit.ts';

const root = import.meta.dirname;
const modules = join(root, 'node_modules') + sep;
const sources = join(root, 'src') + sep;

/** The folder of the package that a file belongs to; undefined for one of ours. */
function packageOf(file: string): string | undefined {
  if (!file.startsWith(modules)) return undefined;
  const at = file.lastIndexOf(`node_modules${sep}`) + `node_modules${sep}`.length;
  const [first = '', second = ''] = file.slice(at).split(sep);
  return join(file.slice(0, at), first.startsWith('@') ? join(first, second) : first);
}

/** Docker is asked over its socket, never over SSH; `ssh2` has native parts. */
const withoutSsh: Plugin = {
  name: 'without-ssh',
  resolveId: { filter: { id: /^ssh2$/ }, handler: (name) => `\0${name}` },
  load: { filter: { id: /^\0ssh2$/ }, handler: () => 'module.exports = {};' },
};

/**
 * Lets each module find the files that it reads: ours as if it still lay in `src`, those of a
 * package below `dist/packages`.
 */
const places: Plugin = {
  name: 'places',
  transform: {
    filter: { code: /import\.meta\.url|\b__dirname\b/ },
    async handler(code, id) {
      const folder = packageOf(id);
      const seen = (path: string) => `new URL(${JSON.stringify(path)}, import.meta.url)`;
      if (id.startsWith(sources))
        return code.replaceAll('import.meta.url', `${seen(`../${relative(root, id)}`)}.href`);
      if (folder === undefined) return null;
      const place = join('packages', relative(modules, folder));
      for (const name of await readdir(folder, { recursive: true })) {
        if (!name.endsWith('.proto') || name.includes('node_modules')) continue;
        const source = await readFile(join(folder, name));
        this.emitFile({ type: 'asset', fileName: join(place, name), source });
      }
      const here = seen(join(place, relative(folder, dirname(id))));
      return code.replaceAll(/\b__dirname\b/g, `require('node:url').fileURLToPath(${here})`);
    },
  },
};

/** One character beyond Latin has V8 keep the whole file at two bytes each: 2 MiB for a peer. */
const ascii: Plugin = {
  name: 'ascii',
  generateBundle(_, bundle) {
    const escaped = (each: string) => `\\u${each.charCodeAt(0).toString(16).padStart(4, '0')}`;
    for (const file of Object.values(bundle))
      if (file.type === 'chunk') file.code = file.code.replaceAll(/[\u0080-\uffff]/g, escaped);
  },
};

/** The licences of all packages that are in `dist`, as they ask for; the same text once. */
const licences: Plugin = {
  name: 'licences',
  async generateBundle(_, bundle) {
    const files = Object.values(bundle).flatMap((each) => (each.type === 'chunk' ? each.moduleIds : []));
    const folders = new Set(files.map(packageOf).filter((folder) => folder !== undefined));
    const owners = new Map<string, string[]>();
    for (const folder of [...folders].sort()) {
      const { name, version, license } = JSON.parse(await readFile(join(folder, 'package.json'), 'utf8'));
      const found = (await readdir(folder)).filter((each) => /^(licen[cs]e|notice|copying)/i.test(each));
      const texts = await Promise.all(found.sort().map((each) => readFile(join(folder, each), 'utf8')));
      const text = texts.map((each) => each.trim()).join('\n\n');
      owners.set(text, [...(owners.get(text) ?? []), `${name} ${version} (${license})`]);
    }
    const source = [...owners].map(([text, names]) => `## ${names.join(', ')}\n\n${text}\n`).join('\n');
    this.emitFile({ type: 'asset', fileName: 'licences.txt', source });
  },
};

/** What a browser gets as it is, beside the program of the pages. */
const pages: Plugin = {
  name: 'pages',
  async generateBundle() {
    for (const name of ['index.html', 'look.css'])
      this.emitFile({ type: 'asset', fileName: name, source: await readFile(join(root, 'web', name)) });
  },
};

const program = defineConfig({
  input: { covey: 'src/cli/main.ts', peer: 'src/peer/main.ts' },
  platform: 'node',
  transform: { target: 'node20', define: { BUNDLED_COMMIT: JSON.stringify(checkoutCommit(root)) } },
  plugins: [withoutSsh, places, ascii, licences],
  output: { dir: 'dist', cleanDir: true, comments: false },
});

/** The pages of `covey ui`. Behind the program, which empties the folder. */
const web = defineConfig({
  input: { main: 'web/main.tsx' },
  platform: 'browser',
  // JSX is configured in web/tsconfig.json.
  transform: { target: 'es2023' },
  plugins: [pages, licences],
  moduleTypes: { '.css': 'text' },
  output: { dir: 'dist/web', minify: true, comments: false, chunkFileNames: '[name].js' },
});

export default [program, web];
