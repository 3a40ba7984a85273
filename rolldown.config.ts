// Builds `dist/`, which an installed covey runs: the CLI and the peer as plain JavaScript, bundled
// with all their imports. The package therefore has no dependencies, and users never have to
// compile native modules. A checkout runs the sources instead.

import { readdir, readFile } from 'node:fs/promises';
import { dirname, join, relative, sep } from 'node:path';
import { pathToFileURL } from 'node:url';
import { defineConfig, type Plugin } from 'rolldown';
import { checkoutCommit } from './src/lib/commit.ts';

const root = import.meta.dirname;
const modules = join(root, 'node_modules') + sep;
const sources = join(root, 'src') + sep;

/**
 * Returns the directory of the npm package that contains a file, or undefined for covey's own
 * files.
 */
function packageOf(file: string): string | undefined {
  if (!file.startsWith(modules)) return undefined;
  const at = file.lastIndexOf(`node_modules${sep}`) + `node_modules${sep}`.length;
  const [first = '', second = ''] = file.slice(at).split(sep);
  return join(file.slice(0, at), first.startsWith('@') ? join(first, second) : first);
}

/**
 * Replaces `ssh2`, which has native modules, with a stub. covey reaches Docker only through its
 * socket.
 */
const withoutSsh: Plugin = {
  name: 'without-ssh',
  resolveId: { filter: { id: /^ssh2$/ }, handler: (name) => `\0${name}` },
  load: { filter: { id: /^\0ssh2$/ }, handler: () => 'module.exports = {};' },
};

/**
 * Loads the modules of Node.js with `require`. An `import` evaluates all exports of a module, including
 * the lazy ones: `WebSocket` in `node:http` loads the complete implementation of `fetch`.
 */
const lazyBuiltinExports: Plugin = {
  name: 'lazy-builtin-exports',
  resolveId: {
    filter: { id: /^(node:)?(http|util|zlib|crypto|fs|tls|net|process)$/ },
    handler: (id, _, { kind }) =>
      kind === 'import-statement' ? `\0builtin:${id.replace('node:', '')}` : null,
  },
  load: {
    filter: { id: /^\0builtin:/ },
    handler: (id) => `module.exports = require('node:${id.split(':')[1]}');`,
  },
};

/** Parses the proto files during the build. It would be a third of the CLI's start time. */
const parsedProtoFiles: Plugin = {
  name: 'parsed-proto-files',
  load: {
    filter: { id: /src[\\/]rpc[\\/]proto-schema\.ts$/ },
    async handler(id) {
      const { protoSchema } = await import(pathToFileURL(id).href);
      return `export const protoSchema = JSON.parse(${JSON.stringify(JSON.stringify(protoSchema))});`;
    },
  },
};

/**
 * Rewrites `import.meta.url` and `__dirname`, so that bundled modules still find the files that
 * they read. covey's modules resolve paths as if they were still in `src`, and packages resolve
 * them under `dist/packages`.
 */
const modulePaths: Plugin = {
  name: 'places',
  transform: {
    filter: { code: /import\.meta\.url|\b__dirname\b/ },
    async handler(code, id) {
      const directory = packageOf(id);
      const urlExpression = (path: string) => `new URL(${JSON.stringify(path)}, import.meta.url)`;
      if (id.startsWith(sources))
        return code.replaceAll('import.meta.url', `${urlExpression(`../${relative(root, id)}`)}.href`);
      if (directory === undefined) return null;
      const target = join('packages', relative(modules, directory));
      for (const name of await readdir(directory, { recursive: true })) {
        if (!name.endsWith('.proto') || name.includes('node_modules')) continue;
        const source = await readFile(join(directory, name));
        this.emitFile({ type: 'asset', fileName: join(target, name), source });
      }
      const here = urlExpression(join(target, relative(directory, dirname(id))));
      return code.replaceAll(/\b__dirname\b/g, `require('node:url').fileURLToPath(${here})`);
    },
  },
};

/**
 * Escapes non-ASCII characters. A single character outside Latin-1 makes V8 store the entire file
 * with two bytes per character, which costs a peer 2 MiB.
 */
const ascii: Plugin = {
  name: 'ascii',
  generateBundle(_, bundle) {
    const escaped = (each: string) => `\\u${each.charCodeAt(0).toString(16).padStart(4, '0')}`;
    for (const file of Object.values(bundle))
      if (file.type === 'chunk') file.code = file.code.replaceAll(/[\u0080-\uffff]/g, escaped);
  },
};

/**
 * Writes the licenses of all bundled packages to `licences.txt`, as they require. Identical texts
 * appear once.
 */
const licences: Plugin = {
  name: 'licences',
  async generateBundle(_, bundle) {
    const files = Object.values(bundle).flatMap((each) => (each.type === 'chunk' ? each.moduleIds : []));
    const directories = new Set(files.map(packageOf).filter((directory) => directory !== undefined));
    const owners = new Map<string, string[]>();
    for (const directory of [...directories].sort()) {
      const { name, version, license } = JSON.parse(await readFile(join(directory, 'package.json'), 'utf8'));
      const licenseFiles = (await readdir(directory)).filter((each) =>
        /^(licen[cs]e|notice|copying)/i.test(each),
      );
      const texts = await Promise.all(
        licenseFiles.sort().map((each) => readFile(join(directory, each), 'utf8')),
      );
      const text = texts.map((each) => each.trim()).join('\n\n');
      owners.set(text, [...(owners.get(text) ?? []), `${name} ${version} (${license})`]);
    }
    const source = [...owners].map(([text, names]) => `## ${names.join(', ')}\n\n${text}\n`).join('\n');
    this.emitFile({ type: 'asset', fileName: 'licences.txt', source });
  },
};

/**
 * Copies the web UI's HTML page, and joins its stylesheets. The design system in `web/ui` comes
 * first, so that a page's rules override it.
 */
const staticFiles: Plugin = {
  name: 'pages',
  async generateBundle() {
    const read = (name: string) => readFile(join(root, 'web', name), 'utf8');
    const isShared = (name: string) => Number(dirname(name) === 'ui');
    const sheets = (await readdir(join(root, 'web'), { recursive: true }))
      .filter((name) => name.endsWith('.css'))
      .sort((a, b) => isShared(b) - isShared(a) || (a < b ? -1 : 1));
    const styles = (await Promise.all(sheets.map(read))).join('');
    this.emitFile({ type: 'asset', fileName: 'style.css', source: styles });
    this.emitFile({ type: 'asset', fileName: 'index.html', source: await read('index.html') });
  },
};

/** Joins the modules that every command of the CLI loads, with their imports. Each file costs about 0.7 ms. */
const commonChunks = [
  {
    name: 'basics',
    priority: 2,
    test: /src[\\/](lib[\\/](errors|version|redact|output-block)|cli[\\/](exit|output|suggestions|global-options))\.ts$/,
  },
  { name: 'session', priority: 1, test: /src[\\/]cli[\\/](session|names[\\/](resolve|optional-app))\.ts$/ },
];

const program = defineConfig({
  input: {
    covey: 'src/cli/main.ts',
    peer: 'src/peer/main.ts',
    'renewal-thread': 'src/lease/renewal-thread-main.ts',
  },
  platform: 'node',
  transform: { target: 'node26', define: { BUNDLED_COMMIT: JSON.stringify(checkoutCommit(root)) } },
  plugins: [withoutSsh, lazyBuiltinExports, parsedProtoFiles, modulePaths, ascii, licences],
  output: { dir: 'dist', cleanDir: true, comments: false, codeSplitting: { groups: commonChunks } },
});

/** The web UI. It must be built after `program`, which empties `dist`. */
const web = defineConfig({
  input: { main: 'web/main.tsx' },
  platform: 'browser',
  // JSX is configured in web/tsconfig.json.
  transform: { target: 'es2023' },
  plugins: [staticFiles, licences],
  moduleTypes: { '.css': 'text' },
  output: { dir: 'dist/web', minify: true, comments: false, chunkFileNames: '[name].js' },
});

export default [program, web];
