import { posix } from 'node:path';
import { doorOf } from '../../lib/node-ports.ts';
import { isOwnHost, plainHost } from '../hosts.ts';
import { type Directive, type Word, withoutMatcher } from './ast.ts';
import type { Constants } from './constants.ts';
import { caddyfileError } from './lexer.ts';

/** Where Caddy runs: relative paths begin here. */
const WORKING_FOLDER = '/srv';

/** Folders for keys, by the names that they are mounted with. */
const KEYS = 'certs?|certificates?|keys?|letsencrypt|secrets?|ssl|tls';

/** The other folders at the top of Caddy's image, and that of releases, which hold passwords. */
const TOP = 'bin|boot|config|data|deploy|dev|etc|lib|lib64|logs?|proc|root|run|sbin|sys|tmp|usr|var';

/**
 * Folders of sites. The node's own Caddy has `/srv` alone of them; the others are there where an
 * operator has mounted them, or in the container of a PHP, which may have them anywhere.
 */
const SITES =
  `(?!(?:${TOP}|${KEYS})(?:/|$))[^/]+|(?:config|data)/(?!caddy(?:/|$))[^/]+|usr|` +
  'var/(?:app|html|opt|sites?|srv|web|www|lib/(?!(?:buttervolume|containerd|covey|docker)(?:/|$))[^/]+)';

const below = (folders: string) => new RegExp(`^/(?:${folders})(?:/|$)`);

const OF_KEYS = `${SITES}|${KEYS}|root/[^/]+|run/secrets|etc/(?:caddy|certs|letsencrypt|pki|ssl)`;

const folders = {
  sites: below(SITES),
  sockets: below(`${SITES}|(?:var/)?run/php(?:-fpm)?`),
  certificates: below(OF_KEYS),
  /** Those of authorities are no secret. */
  authorities: below(`${OF_KEYS}|etc/covey/acme`),
  logs: new RegExp(
    `^/(?:var/log|logs?|tmp)/.|^/(?:${SITES})/(?:.*\\.log$|(?:.*/)?logs?/.)|^/(?:config|data)/(?:[^/]+\\.log$|logs?/.)|` +
      '^/dev/(?:null|stderr|stdout)$',
  ),
};

const instead = {
  sites:
    'Serve files from a directory below /srv. To select the directory by host, use `map`. For PHP, set `root` inside the `php_fastcgi` block.',
  certificates: "Put the certificate and key below /srv or /etc/ssl in the node's Caddy container.",
  authorities: "Put the certificate below /srv or /etc/ssl in the node's Caddy container.",
  logs: 'Write to a file below /var/log, or to stdout.',
};

const OWN_FILES = 'Serve the files from a container of the app and use `reverse_proxy`.';

const isIn = (kind: keyof typeof folders, path: string): boolean =>
  /^[\p{L}\p{N} _.,:+=@~&()'!#%$/-]*$/u.test(path) && folders[kind].test(posix.resolve(WORKING_FOLDER, path));

function checkPath({ text, position }: Word, kind: keyof typeof instead, constants: Constants): void {
  if (constants.isOwnHost) throw caddyfileError(position, `"${text}" is a path on the node`, OWN_FILES);
  const paths = constants.all(text);
  if (paths?.every((path) => isIn(kind, path))) return;
  const why = paths ? 'is outside the allowed directories' : 'lets a client choose the path';
  throw caddyfileError(position, `"${text}" ${why}`, instead[kind]);
}

type Check = (line: Directive, constants: Constants) => void;

/** Without a `root` Caddy looks for files in its own folder. */
export const filesOfNode: Check = ({ name: { text, position } }, { isOwnHost: isOwn }) => {
  if (isOwn) throw caddyfileError(position, `"${text}" reads files on the node`, OWN_FILES);
};

/** `[matcher] FOLDER`; with one argument alone that is no matcher. */
export const served: Check = ({ args }, constants) => {
  for (const path of args.slice(-1)) checkPath(path, 'sites', constants);
};

/** `internal`, an e-mail address, or the two files of a certificate. */
export const certificates: Check = ({ args }, constants) => {
  if (args.length > 1) for (const path of args) checkPath(path, 'certificates', constants);
};

export const trusted: Check = ({ args }, constants) => {
  for (const path of args) checkPath(path, 'authorities', constants);
};

export const logFile: Check = ({ args }, constants) => {
  for (const path of args) checkPath(path, 'logs', constants);
};

/** Two files, or a host whose certificate Caddy keeps: one of the app's own. */
export const ownNameOrFiles: Check = (line, constants) => {
  const [name, ...more] = line.args;
  if (name === undefined || more.length > 0) certificates(line, constants);
  else if (!constants.hosts.includes(name.text)) {
    throw caddyfileError(
      name.position,
      `"${name.text}" is not a host of this CADDYFILE`,
      instead.certificates,
    );
  }
};

const HOST = '\\[[\\da-f:.]+\\]|(?:\\$CONTAINER)?[\\w.-]*';
const UPSTREAM = new RegExp(`^(?:(?:https?|h2c)://|tcp[46]?/)?(${HOST})(?::(\\d+)(?:-(\\d+))?)?/?$`, 'i');
const RECEIVER = new RegExp(`^(?:(?:tcp|udp)[46]?/)?(${HOST})(?::(\\d+))?$`, 'i');
const URL_OF = new RegExp(
  `^(?:https?|socks5h?)://(?:[^/?#@{}\\\\]*@)?(${HOST})(?::(\\d+))?(?:[/?#].*)?$`,
  'is',
);
/** Below folders of sites: the others hold the node's own. */
const SOCKET = /^unix(?:\+h2c)?\/(\/.*)$/;

const ASK = 'Specify a container or an external host as NAME:PORT. To select one per request, use `map`.';
const ASK_OWN = 'Send requests to $CONTAINER, and connect to other hosts from that container.';
const FOREIGN = 'is not a container of this app on the network cluster_default';

/**
 * Whether an address is neither Caddy's own nor one of the ports behind which nodes believe
 * everybody. Other ports of a node are asked: programs of the host, and what Docker publishes.
 * @param form finds the host, and the first and last port
 */
function isElsewhere(address: string, form: RegExp, { nodes, isOwnHost: isOwn }: Constants): boolean {
  const [, host = '', first = '80', last = first] = form.exec(address) ?? [];
  if (isOwn) return isOwn(host.toLowerCase());
  const name = plainHost(host.replace('$CONTAINER', 'container'));
  if (name === undefined || isOwnHost(name)) return false;
  return !nodes.some((node) => plainHost(node) === name) || doorOf(Number(first), Number(last)) === undefined;
}

function checkHost({ text, position }: Word, form: RegExp, constants: Constants): void {
  const all = constants.all(text);
  const isKnown = (address: string) => {
    const [, socket] = SOCKET.exec(address) ?? [];
    if (socket !== undefined) return !constants.isOwnHost && form === UPSTREAM && isIn('sockets', socket);
    // where a map has nothing for a request there is no address
    return isElsewhere(address, form, constants) || (address !== text && form.exec(address)?.[1] === '');
  };
  if (all?.every(isKnown)) return;
  if (constants.isOwnHost) throw caddyfileError(position, `"${text}" ${FOREIGN}`, ASK_OWN);
  const why = all
    ? 'is not the address of a container or an external host'
    : 'lets a client choose the address';
  throw caddyfileError(position, `"${text}" ${why}`, ASK);
}

/** Where requests are sent: `ADDRESS…`. */
export const addresses: Check = ({ args }, constants) => {
  for (const address of args) checkHost(address, UPSTREAM, constants);
};

/** The same behind a directive's name: `[matcher] ADDRESS…`. */
export const upstreams: Check = (line, constants) =>
  addresses({ ...line, args: withoutMatcher(line) }, constants);

/** A name that is asked for its addresses; a port may follow. */
export const resolved: Check = ({ args }, constants) => {
  for (const name of args.slice(0, 1)) checkHost(name, UPSTREAM, constants);
};

export const logReceiver: Check = ({ args }, constants) => {
  for (const address of args) checkHost(address, RECEIVER, constants);
};

/** URLs that Caddy itself asks; what is behind the host may be anything. */
export const fetched: Check = ({ args }, constants) => {
  for (const { text, position } of args) {
    if (text === 'none') continue;
    if (isElsewhere(text, URL_OF, constants)) continue;
    if (constants.isOwnHost) throw caddyfileError(position, `"${text}" ${FOREIGN}`, ASK_OWN);
    throw caddyfileError(position, `"${text}" is not the URL of a container or an external host`, ASK);
  }
};

/** Others than Docker could say that the name of a container is any address. */
export const otherResolvers: Check = ({ name: { text, position } }, { isOwnHost: isOwn }) => {
  if (isOwn)
    throw caddyfileError(position, `"${text}" would let another DNS server resolve container names`, ASK_OWN);
};

/** It tells of all sites, and of the containers behind them. */
export const ofAllApps: Check = ({ name: { text, position } }, { isOwnHost: isOwn }) => {
  if (isOwn)
    throw caddyfileError(
      position,
      `"${text}" exposes data about all apps`,
      'Collect metrics in the app instead.',
    );
};
