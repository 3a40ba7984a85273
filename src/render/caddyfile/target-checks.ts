import { posix } from 'node:path';
import { CoveyError } from '../../lib/errors.ts';
import { reservedPortOwner } from '../../lib/node-ports.ts';
import { canonicalHost, isLocalOrMetadataHost } from '../hosts.ts';
import { type Directive, type Word, withoutMatcher } from './ast.ts';
import { caddyfileError } from './lexer.ts';
import type { CaddyValidationContext } from './validation-context.ts';

/** The error for a path, an address or a directive that an app may not use. */
export class ForbiddenTargetError extends CoveyError {
  /** The word as the CADDYFILE has it. */
  readonly target: string;
  /** The rest of a sentence about the target, such as "is a path on the node". */
  readonly why: string;

  constructor({ text, position }: Word, why: string, hint: string) {
    super('invalid', caddyfileError(position, `"${text}" ${why}`).message, { hint });
    this.target = text;
    this.why = why;
  }
}

/** Caddy's working directory, against which relative paths are resolved. */
const WORKING_DIR = '/srv';

/** The names under which key directories are commonly mounted. */
const KEY_DIRS = 'certs?|certificates?|keys?|letsencrypt|secrets?|ssl|tls';

/**
 * The other top-level directories of Caddy's image, and the release directory, which contains
 * passwords.
 */
const SYSTEM_DIRS = 'bin|boot|config|data|deploy|dev|etc|lib|lib64|logs?|proc|root|run|sbin|sys|tmp|usr|var';

/**
 * The directories that sites may use. The node's standard Caddy has only `/srv`. The others exist
 * if an operator has mounted them, or in a PHP container, which can use any path.
 */
const SITE_DIRS =
  `(?!(?:${SYSTEM_DIRS}|${KEY_DIRS})(?:/|$))[^/]+|(?:config|data)/(?!caddy(?:/|$))[^/]+|usr|` +
  'var/(?:app|html|opt|sites?|srv|web|www|lib/(?!(?:buttervolume|containerd|covey|docker)(?:/|$))[^/]+)';

const below = (directories: string) => new RegExp(`^/(?:${directories})(?:/|$)`);

const CERTIFICATE_DIRS = `${SITE_DIRS}|${KEY_DIRS}|root/[^/]+|run/secrets|etc/(?:caddy|certs|letsencrypt|pki|ssl)`;

const allowedDirs = {
  sites: below(SITE_DIRS),
  sockets: below(`${SITE_DIRS}|(?:var/)?run/php(?:-fpm)?`),
  certificates: below(CERTIFICATE_DIRS),
  /** CA certificates are not secret, so more directories are allowed. */
  authorities: below(`${CERTIFICATE_DIRS}|etc/covey/acme`),
  logs: new RegExp(
    `^/(?:var/log|logs?|tmp)/.|^/(?:${SITE_DIRS})/(?:.*\\.log$|(?:.*/)?logs?/.)|^/(?:config|data)/(?:[^/]+\\.log$|logs?/.)|` +
      '^/dev/(?:null|stderr|stdout)$',
  ),
};

const hints = {
  sites:
    'Serve files from a directory below /srv. To select the directory by host, use `map`. For PHP, set `root` inside the `php_fastcgi` block.',
  certificates: "Put the certificate and key below /srv or /etc/ssl in the node's Caddy container.",
  authorities: "Put the certificate below /srv or /etc/ssl in the node's Caddy container.",
  logs: 'Write to a file below /var/log, or to stdout.',
};

const OWN_FILES_HINT = 'Serve the files from a container of the app and use `reverse_proxy`.';

const isAllowedPath = (kind: keyof typeof allowedDirs, path: string): boolean =>
  /^[\p{L}\p{N} _.,:+=@~&()'!#%$/-]*$/u.test(path) &&
  allowedDirs[kind].test(posix.resolve(WORKING_DIR, path));

function checkPath(word: Word, kind: keyof typeof hints, context: CaddyValidationContext): void {
  if (context.isAllowedHost) throw new ForbiddenTargetError(word, 'is a path on the node', OWN_FILES_HINT);
  const paths = context.expand(word.text);
  if (paths?.every((path) => isAllowedPath(kind, path))) return;
  const reason = paths ? 'is outside the allowed directories' : 'lets a client choose the path';
  throw new ForbiddenTargetError(word, reason, hints[kind]);
}

type Check = (line: Directive, context: CaddyValidationContext) => void;

/**
 * Rejects file access for an app with restricted hosts. Even without a `root`, Caddy reads files
 * from its working directory.
 */
export const checkFileAccess: Check = ({ name }, { isAllowedHost }) => {
  if (isAllowedHost) throw new ForbiddenTargetError(name, 'reads files on the node', OWN_FILES_HINT);
};

/** Checks `[matcher] DIRECTORY`. A single argument is the directory, not a matcher. */
export const checkSiteRoot: Check = ({ args }, context) => {
  for (const path of args.slice(-1)) checkPath(path, 'sites', context);
};

/** Checks `internal`, an email address, or the two files of a certificate. */
export const checkCertificateFiles: Check = ({ args }, context) => {
  if (args.length > 1) for (const path of args) checkPath(path, 'certificates', context);
};

export const checkCaFiles: Check = ({ args }, context) => {
  for (const path of args) checkPath(path, 'authorities', context);
};

export const checkLogFile: Check = ({ args }, context) => {
  for (const path of args) checkPath(path, 'logs', context);
};

/**
 * Checks either two files, or a host whose certificate Caddy manages. The host must be the app's
 * own.
 */
export const checkClientCertificate: Check = (line, context) => {
  const [name, ...more] = line.args;
  if (name === undefined || more.length > 0) checkCertificateFiles(line, context);
  else if (!context.hosts.includes(name.text)) {
    throw new ForbiddenTargetError(name, 'is not a host of this CADDYFILE', hints.certificates);
  }
};

const HOST = '\\[[\\da-f:.]+\\]|(?:\\$CONTAINER)?[\\w.-]*';
const UPSTREAM = new RegExp(`^(?:(?:https?|h2c)://|tcp[46]?/)?(${HOST})(?::(\\d+)(?:-(\\d+))?)?/?$`, 'i');
const RECEIVER = new RegExp(`^(?:(?:tcp|udp)[46]?/)?(${HOST})(?::(\\d+))?$`, 'i');
const HTTP_URL = new RegExp(
  `^(?:https?|socks5h?)://(?:[^/?#@{}\\\\]*@)?(${HOST})(?::(\\d+))?(?:[/?#].*)?$`,
  'is',
);
/**
 * A Unix socket. It must be in an allowed directory, because the others contain the node's sockets.
 */
const SOCKET = /^unix(?:\+h2c)?\/(\/.*)$/;

const UPSTREAM_HINT =
  'Specify a container or an external host as NAME:PORT. To select one per request, use `map`.';
const OWN_CONTAINER_HINT = 'Send requests to $CONTAINER, and connect to other hosts from that container.';
const FOREIGN = 'is not a container of this app on the network cluster_default';

/**
 * Returns whether an app may connect to an address. Caddy's own addresses are not allowed, nor are
 * the ports of a node that trust every connection. Other ports of a node are allowed, for programs
 * on the host and ports that Docker publishes.
 * @param form captures the host, the first port and the last port
 */
function isAllowedAddress(
  address: string,
  form: RegExp,
  { nodes, isAllowedHost }: CaddyValidationContext,
): boolean {
  const [, host = '', first = '80', last = first] = form.exec(address) ?? [];
  if (isAllowedHost) return isAllowedHost(host.toLowerCase());
  const name = canonicalHost(host.replace('$CONTAINER', 'container'));
  if (name === undefined || isLocalOrMetadataHost(name)) return false;
  return (
    !nodes.some((node) => canonicalHost(node) === name) ||
    reservedPortOwner(Number(first), Number(last)) === undefined
  );
}

function checkHost(word: Word, form: RegExp, context: CaddyValidationContext): void {
  const { text } = word;
  const expansions = context.expand(text);
  const isAllowed = (address: string) => {
    const [, socket] = SOCKET.exec(address) ?? [];
    if (socket !== undefined)
      return !context.isAllowedHost && form === UPSTREAM && isAllowedPath('sockets', socket);
    // A `map` without a match for the request yields an empty host, which is harmless.
    return isAllowedAddress(address, form, context) || (address !== text && form.exec(address)?.[1] === '');
  };
  if (expansions?.every(isAllowed)) return;
  if (context.isAllowedHost) throw new ForbiddenTargetError(word, FOREIGN, OWN_CONTAINER_HINT);
  const reason = expansions
    ? 'is not the address of a container or an external host'
    : 'lets a client choose the address';
  throw new ForbiddenTargetError(word, reason, UPSTREAM_HINT);
}

/** Checks a list of upstreams: `ADDRESS…`. */
export const checkUpstreamAddresses: Check = ({ args }, context) => {
  for (const address of args) checkHost(address, UPSTREAM, context);
};

/** Checks the upstreams of a proxy directive: `[matcher] ADDRESS…`. */
export const checkProxyUpstreams: Check = (line, context) =>
  checkUpstreamAddresses({ ...line, args: withoutMatcher(line) }, context);

/** Checks a name that Caddy resolves to upstreams. A port may follow it. */
export const checkDynamicUpstream: Check = ({ args }, context) => {
  for (const name of args.slice(0, 1)) checkHost(name, UPSTREAM, context);
};

export const checkLogReceiver: Check = ({ args }, context) => {
  for (const address of args) checkHost(address, RECEIVER, context);
};

/** Checks URLs that Caddy itself requests. Everything after the host and port is unrestricted. */
export const checkFetchedUrls: Check = ({ args }, context) => {
  for (const word of args) {
    if (word.text === 'none') continue;
    if (isAllowedAddress(word.text, HTTP_URL, context)) continue;
    if (context.isAllowedHost) throw new ForbiddenTargetError(word, FOREIGN, OWN_CONTAINER_HINT);
    throw new ForbiddenTargetError(word, 'is not the URL of a container or an external host', UPSTREAM_HINT);
  }
};

/**
 * Rejects custom resolvers for an app with restricted hosts. A DNS server other than Docker's could
 * resolve a container name to any address.
 */
export const checkCustomResolvers: Check = ({ name }, { isAllowedHost }) => {
  if (isAllowedHost)
    throw new ForbiddenTargetError(
      name,
      'would let another DNS server resolve container names',
      OWN_CONTAINER_HINT,
    );
};

/**
 * Rejects a directive that exposes data about all sites and their containers, for an app with
 * restricted hosts.
 */
export const checkMetricsAccess: Check = ({ name }, { isAllowedHost }) => {
  if (isAllowedHost)
    throw new ForbiddenTargetError(
      name,
      'exposes data about all apps',
      'Collect metrics in the app instead.',
    );
};
