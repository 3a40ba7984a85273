// Plain JavaScript for whatever Node is installed: brings in the dependencies (a whole Node 24 is
// one of them), then runs a TypeScript file of this project with that Node. `node lab/start.mjs
// FILE [ARGUMENT...]`
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
const bin = join(root, 'node_modules', '.bin');
const node = join(bin, 'node');

const lockFile = join(root, 'package-lock.json');

/**
 * Whether node_modules holds what the lock file asks for; npm's own record of what it installed is
 * written last.
 */
function isInstalled() {
  try {
    const wanted = JSON.parse(readFileSync(lockFile, 'utf8')).packages;
    const present = JSON.parse(readFileSync(join(root, 'node_modules/.package-lock.json'), 'utf8')).packages;
    return (
      existsSync(node) &&
      Object.entries(wanted).every(([path, { version, optional }]) => {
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
 * npm's errors go to standard error. What it prints besides is a list of what `npm run build` made,
 * which nobody runs here.
 */
function install() {
  const began = Date.now();
  process.stderr.write('dependencies: npm ci ...\n');
  const npm = spawnSync('npm', ['ci', '--no-progress', '--loglevel=error'], {
    cwd: root,
    stdio: ['ignore', 'ignore', 2],
  });
  if (npm.error) fail(`Cannot start npm: ${npm.error.message}. Install Node.js and npm first.`);
  if (npm.status !== 0) fail('`npm ci` failed. See its output above.');
  if (!isInstalled()) fail('`npm ci` succeeded, but node_modules does not match package-lock.json.');
  process.stderr.write(`dependencies: done (${((Date.now() - began) / 1000).toFixed(1)} s)\n`);
}

/**
 * One at a time: a second start waits for the first one's `npm ci` instead of removing what it has
 * just installed.
 */
function installOnce() {
  const self = fileURLToPath(import.meta.url);
  const locked = spawnSync('flock', [lockFile, process.execPath, self, '--install'], {
    stdio: ['ignore', 2, 2],
  });
  if (locked.error)
    install(); // no util-linux here
  else if (locked.status !== 0) process.exit(1);
}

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
    // The tests start hundreds of processes, a third of whose work would be to compile the same
    // again.
    NODE_COMPILE_CACHE: join(root, 'node_modules', '.cache', 'compiled'),
    ...process.env,
    PATH: `${bin}${delimiter}${process.env.PATH ?? ''}`,
  },
});
// The terminal sends these to the child as well; we only have to outlive it to pass on its status.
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
