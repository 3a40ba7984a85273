// The import rules. docs/design/overview.md describes the purpose of each directory.
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import biome from './biome.json' with { type: 'json' };

/**
 * The directories of src from the lowest layer to the highest, each with the directories that it
 * may import besides `lib`. Type imports count too.
 */
const layers = {
  lib: [],
  config: [],
  generated: [],
  access: ['generated'],
  render: [],
  app: ['access', 'render'],
  placement: ['generated', 'access', 'app'],
  gossip: [],
  observed: ['gossip'],
  drill: [],
  rpc: ['generated', 'access'],
  consul: [],
  git: ['app'],
  docker: ['access', 'render', 'app', 'git'],
  volumes: [],
  lease: ['app', 'consul', 'docker'],
  cluster: [
    'config',
    'generated',
    'access',
    'render',
    'app',
    'placement',
    'gossip',
    'observed',
    'rpc',
    'consul',
    'docker',
    'volumes',
    'lease',
  ],
  proxy: ['config', 'render', 'app', 'cluster'],
  engine: [
    'generated',
    'access',
    'render',
    'app',
    'rpc',
    'consul',
    'git',
    'docker',
    'volumes',
    'lease',
    'cluster',
    'proxy',
  ],
  workflows: ['generated', 'app', 'placement', 'drill'],
  ui: ['generated', 'rpc', 'workflows'],
};
// The features may import all of the above, and the peer may also import the features.
layers.handlers = Object.keys(layers);
layers.peer = Object.keys(layers);
layers.cli = ['config', 'generated', 'access', 'drill', 'rpc', 'workflows', 'ui'];

/**
 * `covey check`, `covey up`, exports and cluster files work on an app's project, so they import the code with which
 * nodes do that. The CLI loads these files on demand.
 */
const LOCAL_VALIDATION = '^src/cli/(apps/check[.-]|up/|import/|export/|cluster-file/)';

/** The modules that parse a CADDYFILE or a HAPROXY, or return its contents. */
const ROUTE_PARSERS = ['^src/render/caddyfile/', '^src/render/haproxy/(binds|definition|describe)[.]ts$'];

/** Those among them that only validate a text, change it or report its traits. Every layer may use them. */
const ROUTE_TEXT_TOOLS =
  '^src/render/caddyfile/(confinement|host-upstreams|problems|site-traits|transform)[.]ts$';

/** The part of the list of entrances that turns the texts into routes. */
const ROUTE_READER = '^src/app/entrances/text-routes[.]ts$';

const HANDLERS = join(import.meta.dirname, 'src/handlers');

/** The features that each feature imports. A cycle of features need not be a cycle of files. */
const featureImports = new Map();
for (const file of readdirSync(HANDLERS, { recursive: true }).filter((path) => /\/.*[.]ts$/.test(path))) {
  const [name] = file.split('/');
  const paths = readFileSync(join(HANDLERS, file), 'utf8').matchAll(/(?:from |import[ (])'([.][^']+)'/g);
  const imported = [...paths].map(([, path]) => join(dirname(file), path).split('/')[0]);
  featureImports.set(name, new Set([...(featureImports.get(name) ?? []), ...imported]));
}

/** Returns the other features that import a feature, directly or through others. */
function dependentsOf(name) {
  const found = new Set([name]);
  for (const each of found)
    for (const [other, imported] of featureImports) if (imported.has(each)) found.add(other);
  return [...found].slice(1);
}

const directory = (name) => `^src/${name}/`;
const feature = (name) => directory(`handlers/${name}`);
const exceptTypes = { dependencyTypesNot: ['type-only'] };

/** The modules without I/O, as listed in biome.json. */
const pure = biome.overrides
  .find(({ linter }) => linter.rules.style.noRestrictedGlobals)
  .includes.map((glob) =>
    glob.endsWith('/**') ? `^${glob.slice(0, -2)}` : `^${glob.replaceAll('.', '[.]')}$`,
  );

/** The packages that pure modules may import. biome.json limits node:net to `isIP`. */
const purePackages = [
  '^node_modules/(zod|js-yaml|bcryptjs|diff|croner|smol-toml)/',
  '^(crypto|net|path|url|util)$',
];

/** The pure modules that `web` may import. */
const browserSafe = [
  'app/settings/name',
  'app/settings/service-variables',
  'config/cluster-keys',
  'lib/blocks',
  'lib/bytes',
  'lib/catalog',
  'lib/durations',
  'lib/entrance-support',
  'lib/entrance-text',
  'lib/errors',
  'lib/failover-texts',
  'lib/input-rules',
  'lib/output-block',
  'lib/problem',
  'lib/setting-changes',
  'lib/shell-quote',
  'lib/site-hosts',
  'lib/ui-links',
  'render/protection',
  'render/request-paths',
  'render/wildcards',
].map((name) => `^src/${name}[.]ts$`);

const importsDownwards = (name, from, allowed) => ({
  name: `${name}-imports-downwards`,
  comment: 'Move the code to a layer that both sides may import, or pass it in.',
  from,
  to: { path: '^src/', pathNot: ['lib', ...allowed].map(directory) },
});

const forbidden = [
  ...Object.entries(layers).map(([name, lower]) =>
    importsDownwards(name, { path: directory(name), pathNot: LOCAL_VALIDATION }, [name, ...lower]),
  ),
  importsDownwards('local-validation', { path: LOCAL_VALIDATION }, [
    'cli',
    ...layers.cli,
    'app',
    'render',
    'git',
    'docker',
    'consul',
  ]),
  {
    name: 'every-directory-has-a-layer',
    comment: 'Add a new directory of src to this file and to docs/design/overview.md.',
    from: { path: '^src/', pathNot: Object.keys(layers).map(directory) },
    to: {},
  },
  { name: 'no-cycles', from: {}, to: { circular: true } },
  ...[...featureImports.keys()]
    .filter((name) => dependentsOf(name).length > 0)
    .map((name) => ({
      name: `${name}-imports-no-feature-that-uses-it`,
      comment: 'Move the shared code to one of the features in the cycle, or to a lower layer.',
      from: { path: feature(name) },
      to: { path: dependentsOf(name).map(feature) },
    })),
  {
    name: 'features-import-only-entry-points',
    comment: "Export the name from the other feature's index.ts, or move the code to a lower layer.",
    from: { path: feature('([^/]+)') },
    to: { path: feature('[^/]+'), pathNot: [feature('$1'), `${feature('[^/]+')}index[.]ts$`] },
  },
  {
    name: 'only-the-peer-creates-features',
    comment: 'Take the other feature as an argument, and import only its type.',
    from: { path: '^src/', pathNot: '^src/peer/peer[.]ts$' },
    to: { path: '^src/handlers/[^/]+/feature[.]ts$', ...exceptTypes },
  },
  {
    name: 'feature-contract-imports-no-feature',
    from: { path: '^src/handlers/[^/]+[.]ts$' },
    to: { path: '^src/handlers/[^/]+/' },
  },
  {
    name: 'only-render-parses-proxy-configuration',
    comment:
      'Use `routesOf` or another query in src/app/entrances, or move the check or the change to render.',
    from: { path: '^src/', pathNot: [...['render', 'proxy'].map(directory), ROUTE_READER] },
    to: { path: ROUTE_PARSERS, pathNot: ROUTE_TEXT_TOOLS },
  },
  {
    name: 'proxy-passes-configuration-on-unread',
    comment: 'Use a query in src/app/entrances, or move the code to render.',
    from: { path: directory('proxy') },
    to: {
      path: '^src/render/(caddyfile/(app|describe|lexer|parser)|haproxy/(binds|definition|describe))[.]ts$',
    },
  },
  {
    name: 'no-orphans',
    from: { orphan: true, path: '^(src|lab|bench|docs)/' },
    to: {},
  },
  {
    name: 'pure-stays-pure',
    comment: 'Let the caller pass in the value, or a function that fetches it.',
    from: { path: pure },
    to: { pathNot: [...pure, ...purePackages], ...exceptTypes },
  },
  {
    name: 'cluster-imports-only-types-of-adapters',
    from: { path: directory('cluster') },
    to: { path: ['rpc', 'consul', 'docker', 'volumes'].map(directory), ...exceptTypes },
  },
  {
    name: 'engine-imports-only-types-of-proxy',
    from: { path: directory('engine') },
    to: { path: directory('proxy'), ...exceptTypes },
  },
  {
    name: 'only-rpc-imports-grpc',
    from: { path: '^src/', pathNot: [directory('rpc'), directory('generated')] },
    to: { path: '^node_modules/(@grpc/|grpc-)', ...exceptTypes },
  },
  { name: 'src-imports-no-tooling', from: { path: '^src/' }, to: { path: '^(lab|bench|docs|test)/' } },
  {
    name: 'web-imports-only-browser-safe-modules',
    comment: 'Move the code to a pure module that needs no package, and add that to `browserSafe`.',
    from: { path: '^web/' },
    to: { path: '^(src|lab|bench|docs|test)/', pathNot: browserSafe, ...exceptTypes },
  },
  {
    name: 'browser-safe-stays-browser-safe',
    comment: 'A browser has no Node.js modules, and a package would enlarge the bundle.',
    from: { path: browserSafe },
    to: { pathNot: browserSafe, ...exceptTypes },
  },
  { name: 'lab-imports-no-tests', from: { path: '^lab/' }, to: { path: '^(bench|docs|test)/' } },
  {
    name: 'docs-import-only-what-they-document',
    comment: 'The generators import the CLI, the settings and the metrics. They read other sources as text.',
    from: { path: '^docs/' },
    to: {
      path: '^(src|lab|bench|test)/',
      pathNot:
        '^src/(app/(settings/extension|description/table)|cli/(exit|program|cluster-file/schema)|config/(cli-environment|load)|handlers/(metrics/(metrics|node-gauges)|volumes/sets/freeze-times))[.]ts$',
    },
  },
  {
    name: 'bench-imports-no-tests',
    comment: 'A benchmark may use test/support to start real programs, and the images of the real apps.',
    from: { path: '^bench/' },
    to: { path: '^test/', pathNot: '^test/(support/|real-apps/images[.]ts$)' },
  },
  {
    name: 'src-imports-only-declared-packages',
    comment: 'The build bundles the version that package.json specifies.',
    from: { path: '^src/' },
    to: { dependencyTypes: ['npm-no-pkg'], ...exceptTypes },
  },
  { name: 'imports-resolve', from: {}, to: { couldNotResolve: true } },
];

export default {
  forbidden: forbidden.map((rule) => ({ severity: 'error', ...rule })),
  options: {
    parser: 'tsc',
    tsPreCompilationDeps: true,
    doNotFollow: { path: '^node_modules/' },
    enhancedResolveOptions: {
      exportsFields: ['exports'],
      conditionNames: ['import', 'node', 'default', 'types'],
    },
  },
};
