import { haproxyRuleError } from './words.ts';

/**
 * Directories in HAProxy's container into which an operator can mount files for apps. The
 * directories that it shares with the node are excluded: they contain sockets, the domain map and
 * the configuration of all apps.
 */
const ERROR_PAGES_DIR = '/usr/local/etc/haproxy/errors';
const CONFIG_DIRS = ['/usr/local/etc/haproxy', '/etc/haproxy'];
const CERTIFICATE_DIRS = [
  ...CONFIG_DIRS,
  '/etc/ssl',
  '/etc/letsencrypt',
  '/etc/pki',
  '/certs',
  '/ssl',
  '/run/secrets',
];

const isBelow = (path: string, directory: string): boolean =>
  `${path}/`.startsWith(`${directory}/`) && !path.split('/').includes('..');

/**
 * Keys can be in the same directories as lists and pages, so only the file extension distinguishes
 * them.
 */
const TEXT_EXTENSION = /\.(?:acl|html?|http|json|list|lst|map|txt)$/;

/** Checks the path of a file whose content clients may see: an error page, a list or a map. */
export function assertHaproxyTextFile(path: string): void {
  if (
    isBelow(path, ERROR_PAGES_DIR) ||
    (TEXT_EXTENSION.test(path) && CONFIG_DIRS.some((directory) => isBelow(path, directory)))
  )
    return;
  throw haproxyRuleError(
    `the file "${path}" is outside the allowed directories (an operator can mount it in the HAProxy container below ${ERROR_PAGES_DIR}, or below ${CONFIG_DIRS.join(' or ')} if its name ends in .lst, .map, .txt, .http or similar)`,
  );
}

/** Checks the path of a certificate or key, which HAProxy uses but never reveals. */
export function assertHaproxyCertificateFile(path: string): void {
  if (path === '@system-ca' || CERTIFICATE_DIRS.some((directory) => isBelow(path, directory))) return;
  throw haproxyRuleError(
    `the certificate file "${path}" is outside the allowed directories (an operator can mount it in the HAProxy container below /etc/ssl, or below one of ${CERTIFICATE_DIRS.filter((directory) => directory !== '/etc/ssl').join(', ')})`,
  );
}
