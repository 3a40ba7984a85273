// Usage: `node lab/start.mjs FILE [ARGUMENT...]`
// Installs the dependencies, which include Node.js 26, and runs a TypeScript file of this project
// with that version. Written in plain JavaScript so that any installed Node.js can run it.
import { spawn, spawnSync } from 'node:child_process';
import { chmodSync, existsSync, readFileSync, statSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
const bin = join(root, 'node_modules', '.bin');
const node = join(bin, 'node');

const lockFile = join(root, 'package-lock.json');

/**
 * Returns whether node_modules matches the lock file. npm writes its record of the installed
 * packages last, so an interrupted install does not match.
 */
function isInstalled() {
  try {
    const locked = JSON.parse(readFileSync(lockFile, 'utf8')).packages;
    const present = JSON.parse(readFileSync(join(root, 'node_modules/.package-lock.json'), 'utf8')).packages;
    return (
      existsSync(node) &&
      // Windows and WSL can share a checkout, but not its native modules.
      Object.values(present).every(({ os }) => !os?.includes('win32') || os.includes(process.platform)) &&
      Object.entries(locked).every(([path, { version, optional }]) => {
        const found = present[path]?.version;
        return path === '' || found === version || (optional && found === undefined);
      })
    );
  } catch (error) {
    if (error.code === 'ENOENT') return false;
    throw error;
  }
}

function fail(message) {
  process.stderr.write(`${message}\n`);
  process.exit(1);
}

/**
 * Runs `npm ci` and shows its errors. Its standard output is hidden, because it only lists the
 * files from `npm run build`, which are not used here.
 */
function install() {
  const startedAt = Date.now();
  process.stderr.write('dependencies: npm ci ...\n');
  const npm = spawnSync('npm', ['ci', '--no-progress', '--loglevel=error'], {
    cwd: root,
    stdio: ['ignore', 'ignore', 2],
  });
  if (npm.error) fail(`Cannot start npm: ${npm.error.message}. Install Node.js and npm first.`);
  if (npm.status !== 0) fail('`npm ci` failed. See its output above.');
  if (!isInstalled()) fail('`npm ci` succeeded, but node_modules does not match package-lock.json.');
  process.stderr.write(`dependencies: done (${((Date.now() - startedAt) / 1000).toFixed(1)} s)\n`);
}

/**
 * Installs under a lock, so that a second process waits for the first one's `npm ci` instead of
 * removing the packages that it has just installed.
 */
function installOnce() {
  const self = fileURLToPath(import.meta.url);
  const locked = spawnSync('flock', [lockFile, process.execPath, self, '--install'], {
    stdio: ['ignore', 2, 2],
  });
  if (locked.error)
    install(); // flock (util-linux) is not available.
  else if (locked.status !== 0) process.exit(1);
}

/**
 * Sets the executable bits that git has recorded. A clone that was made on Windows and copied into
 * WSL has none, and the lab and the tests run its scripts directly.
 */
function restoreExecutableBits() {
  // Without git or a repository there is no output, and no record of the modes.
  const { stdout } = spawnSync('git', ['ls-files', '--stage', '-z'], { cwd: root, encoding: 'utf8' });
  for (const entry of (stdout ?? '').split('\0').filter((each) => each.startsWith('100755 '))) {
    const path = join(root, entry.slice(entry.indexOf('\t') + 1));
    const mode = statSync(path, { throwIfNoEntry: false })?.mode;
    if (mode !== undefined && (mode & 0o100) === 0) chmodSync(path, mode | 0o111);
  }
}

if (process.platform === 'win32')
  fail('The demo, the lab and the tests do not run on native Windows. Run this command in WSL.');
restoreExecutableBits();
const [file, ...rest] = process.argv.slice(2);
if (!file) fail('Usage: node lab/start.mjs FILE [ARGUMENT...]');
if (file === '--install') {
  if (!isInstalled()) install();
  process.exit(0);
}
if (!isInstalled()) installOnce();

const child = spawn(node, [file, ...rest], {
  stdio: 'inherit',
  env: {
    // The tests start hundreds of processes, which would spend a third of their time compiling the
    // same code.
    NODE_COMPILE_CACHE: join(root, 'node_modules', '.cache', 'compiled'),
    ...process.env,
    PATH: `${bin}${delimiter}${process.env.PATH ?? ''}`,
  },
});
// The terminal also sends SIGINT to the child, and the other signals are forwarded. This process
// must outlive the child to pass on its exit status.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
  process.on(signal, () => {
    if (signal !== 'SIGINT') child.kill(signal);
  });
}
child.on('error', (error) => fail(`Cannot start ${node}: ${error.message}.`));
child.on('exit', (code, signal) => {
  if (!signal) process.exit(code ?? 1);
  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
});
