import { refusal } from './words.ts';

/**
 * Folders of HAProxy's own container in which an operator may mount what apps need. Those of the
 * node that it sees hold sockets, the map of all domains and the configuration of all apps.
 */
const ERRORS = '/usr/local/etc/haproxy/errors';
const OWN = ['/usr/local/etc/haproxy', '/etc/haproxy'];
const CERTIFICATES = [...OWN, '/etc/ssl', '/etc/letsencrypt', '/etc/pki', '/certs', '/ssl', '/run/secrets'];

const isBelow = (path: string, folder: string): boolean =>
  `${path}/`.startsWith(`${folder}/`) && !path.split('/').includes('..');

/** Keys lie beside lists and pages, and are told by their names. */
const TEXT = /\.(?:acl|html?|http|json|list|lst|map|txt)$/;

/** A file whose content visitors may see: pages of errors, lists and maps. */
export function textFile(path: string): void {
  if (isBelow(path, ERRORS) || (TEXT.test(path) && OWN.some((folder) => isBelow(path, folder)))) return;
  throw refusal(
    `the file "${path}" is outside the allowed directories (an operator can mount it in the HAProxy container below ${ERRORS}, or below ${OWN.join(' or ')} if its name ends in .lst, .map, .txt, .http or similar)`,
  );
}

/** A file that is used, and shown to nobody. */
export function certificateFile(path: string): void {
  if (path === '@system-ca' || CERTIFICATES.some((folder) => isBelow(path, folder))) return;
  throw refusal(
    `the certificate file "${path}" is outside the allowed directories (an operator can mount it in the HAProxy container below /etc/ssl, or below one of ${CERTIFICATES.filter((folder) => folder !== '/etc/ssl').join(', ')})`,
  );
}
