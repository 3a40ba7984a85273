import { posix } from 'node:path';
import type { Directive } from './ast.ts';
import { type CaddyfilePosition, caddyfileError } from './lexer.ts';

// These checks apply to every CADDYFILE, including records that are older than the allowlist. New
// commits must also pass the stricter `validateCaddyfile`.

/**
 * The node's socket directory. A site that proxied to it could change the configuration of all
 * apps.
 */
const SOCKET_DIR = '/run/covey';

/**
 * Directories in Caddy's container with private data, such as all certificate keys and the complete
 * configuration.
 */
const PRIVATE_DIRS = [SOCKET_DIR, '/data/caddy', '/config/caddy', '/etc/covey', '/proc'];

/**
 * Checks that a word exposes none of the node's sockets, files or environment variables.
 * @throws CoveyError `invalid`
 */
export function checkNoNodeAccess(text: string, position: CaddyfilePosition): void {
  if (text.includes(SOCKET_DIR))
    throw caddyfileError(position, `"${text}" contains a path that is reserved for the node`);
  const [, kind] = /\{(file|env)\./.exec(text) ?? [];
  if (kind === undefined) return;
  const description = kind === 'file' ? 'a file' : 'an environment variable';
  throw caddyfileError(
    position,
    `"${text}" would expose ${description} of the node's Caddy`,
    "Use a literal value, or a Compose variable from the app's .env file.",
  );
}

/**
 * Checks that no site root, certificate or log path overlaps a private directory of the node.
 * @throws CoveyError `invalid`
 */
export function checkNoPrivatePaths(directives: readonly Directive[], parent = ''): void {
  for (const { name, args, block } of directives) {
    for (const { text, position } of hasCaddyPaths(name.text, parent) ? args : []) {
      if (overlapsPrivateDir(text))
        throw caddyfileError(position, `"${text}" contains private files of the node`);
    }
    if (block !== undefined) checkNoPrivatePaths(block, name.text);
  }
}

/** Returns whether the arguments are paths in Caddy's container. FastCGI paths are in the app's. */
function hasCaddyPaths(name: string, parent: string): boolean {
  if (name === 'root') return !['php_fastcgi', 'fastcgi', 'transport'].includes(parent);
  return name === 'tls' || name === 'output';
}

function overlapsPrivateDir(path: string): boolean {
  if (!path.startsWith('/')) return false;
  const directory = `${posix.normalize(path)}/`.replace(/\/+$/, '/');
  return PRIVATE_DIRS.some(
    (privateDir) => `${privateDir}/`.startsWith(directory) || directory.startsWith(`${privateDir}/`),
  );
}
