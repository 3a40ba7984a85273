// `npm run prepare`: generates the proto types and builds the package, with any Node.js version.
// `npm install --global git+…` needs a workaround. Most npm versions also send the clone's own
// install to the global directory (npm/cli#8440). The clone then has no dependencies, and covey's
// global directory is a link to the clone, which npm finally deletes.
import { spawnSync } from 'node:child_process';
import { existsSync, lstatSync, mkdirSync, readdirSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
// npm accepts `--allow-scripts` only in a global install, and passes it on in the environment.
const inherited = Object.entries(process.env).filter(
  ([name]) => !/^npm_config_allow[_-]scripts$/i.test(name),
);
const env = { ...Object.fromEntries(inherited), npm_config_global: 'false' };

/** Runs npm in the clone in local mode. */
function npm(...args) {
  const { error, status } = spawnSync('npm', args, {
    cwd: root,
    env,
    stdio: 'inherit',
    shell: process.platform === 'win32',
  });
  if (error) throw error;
  if (status !== 0) process.exit(status ?? 1);
}

/** Replaces npm's global link to this clone with an empty directory for the package. */
function unlinkClone() {
  const result = spawnSync('npm', ['root', '--global'], {
    encoding: 'utf8',
    shell: process.platform === 'win32',
  });
  if (result.error) throw result.error;
  const packageDir = join(result.stdout.trim(), 'covey');
  if (!lstatSync(packageDir, { throwIfNoEntry: false })?.isSymbolicLink()) return;
  if (realpathSync(packageDir) !== realpathSync(root)) return;
  rmSync(packageDir);
  mkdirSync(packageDir);
}

/** Exits if the nodes' scripts have CRLF, as in a Windows clone from before `.gitattributes`. */
function assertUnixLineEndings() {
  const directory = join(root, 'node');
  if (!existsSync(directory)) return; // The build context of the peer's image has no scripts.
  const converted = readdirSync(directory, { withFileTypes: true }).find(
    (entry) => entry.isFile() && readFileSync(join(directory, entry.name)).includes('\r\n'),
  );
  if (!converted) return;
  process.stderr.write(
    `Cannot build covey: node/${converted.name} has Windows line endings, which fail on a server. Clone the repository again.\n`,
  );
  process.exit(1);
}

assertUnixLineEndings();
const global = process.env.npm_config_global === 'true';
// npm runs this script twice: while it installs into the clone, which sets this variable, and when
// it packs the clone.
if (!global || process.env._PACOTE_NO_PREPARE_ === undefined) {
  if (global) unlinkClone();
  if (!existsSync(join(root, 'node_modules/rolldown')))
    // The project's .npmrc would hide the reason for a failure.
    npm('ci', '--include=dev', '--ignore-scripts', '--loglevel=error');
  npm('run', 'generate');
  npm('run', 'build');
}
