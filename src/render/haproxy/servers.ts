import { checkedAddress, checkedPort, outside, ownAddress, serverAt } from './addresses.ts';
import { certificateFile } from './files.ts';
import { none, table, word } from './rules.ts';
import { format, oneSample } from './samples.ts';
import { type Line, type Reader, refusal } from './words.ts';

const certificate: Reader = (line) => certificateFile(line.next());

const TLS = {
  'force-sslv3 force-tlsv10 force-tlsv11 force-tlsv12 force-tlsv13 ssl allow-0rtt': none,
  'no-sslv3 no-tlsv10 no-tlsv11 no-tlsv12 no-tlsv13 no-tls-tickets': none,
  'alpn npn ciphers ciphersuites client-sigalgs sigalgs curves ssl-min-ver ssl-max-ver verify': word,
  'crt ca-file crl-file': certificate,
};

/** The options that may follow a server's address, with the reader for their arguments. */
const SERVER = table({
  ...TLS,
  'no-ssl no-ssl-reuse ssl-reuse tls-tickets check-ssl no-check-ssl tfo no-tfo stick non-stick': none,
  'check no-check check-send-proxy no-check-send-proxy check-via-socks4 agent-check no-agent-check': none,
  'backup no-backup disabled enabled send-proxy no-send-proxy send-proxy-v2 no-send-proxy-v2': none,
  'send-proxy-v2-ssl no-send-proxy-v2-ssl send-proxy-v2-ssl-cn no-send-proxy-v2-ssl-cn': none,
  'verifyhost check-alpn check-sni check-proto agent-inter agent-send rise fall inter fastinter': word,
  'downinter cookie error-limit guid ws hash-key id maxconn maxqueue max-reuse minconn observe': word,
  'on-error on-marked-down on-marked-up pool-low-conn pool-max-conn pool-purge-delay proto': word,
  'proxy-v2-options redir resolve-net resolve-opts resolve-prefer slowstart tcp-ut weight': word,
  'addr agent-addr': checkedAddress,
  'port agent-port': checkedPort,
  'sni pool-conn-name': oneSample,
  'set-proxy-v2-tlv-fmt': format,
  socks4: outside,
  source: ownAddress,
  'usesrc interface': word,
  track: (line) => {
    const [, backend] = /^(.*)\//.exec(line.next()) ?? [];
    if (backend !== undefined) line.refer(backend);
  },
});

/** Returns whether the methods of `init-addr` include the node's resolver. */
function usesNodeResolver(methodList: string): boolean {
  const methods = methodList.split(',');
  const other = methods.find((method) => !['last', 'libc', 'none', ''].includes(method));
  if (other !== undefined)
    throw refusal(
      `init-addr cannot use the fixed address "${other}" (put the address in place of the server's hostname)`,
    );
  return methods.includes('libc');
}

/**
 * Reads the options after a server's address.
 * @returns whether a resolver other than the peer looks up the server's name
 */
function readServer(line: Line): boolean {
  let hasOtherResolver = false;
  while (line.peek() !== undefined) {
    const token = line.next();
    const name = token.replace(/\(\w*\)$/, '');
    if (name === 'resolvers') hasOtherResolver = line.next() !== 'dns' || hasOtherResolver;
    else if (name === 'init-addr') hasOtherResolver = usesNodeResolver(line.next()) || hasOtherResolver;
    else {
      const read = SERVER.get(name);
      if (read === undefined) throw refusal(`the server option "${token}" is unknown or not allowed`);
      read(line);
    }
  }
  return hasOtherResolver;
}

/**
 * Reads `server_option` or `default-server`. The server that covey generates is a container, unless
 * another resolver also looks up its name. `default-server` must not enable that, because it
 * applies to all servers of the backend.
 */
export const serverOptions: Reader = (line) => {
  if (!readServer(line)) return;
  if (line.server === undefined)
    throw refusal(
      'would let another resolver look up container names (set `resolvers` and `init-addr` in `server_option` or on a `server` line)',
    );
  serverAt(line.server, line.owner, true);
};

/** Reads `NAME ADDRESS …`. */
export const server: Reader = (line) => {
  line.next();
  const address = line.next();
  serverAt(address, line.owner, readServer(line));
};

/** Reads `PREFIX COUNT ADDRESS …`. */
export const serverTemplate: Reader = (line) => {
  line.next();
  server(line);
};

/**
 * The options that may follow the address of a `bind`. `parseBindPorts` validates the address
 * itself.
 */
const BIND = table({
  ...TLS,
  'no-alpn no-ca-names strict-sni prefer-client-ciphers defer-accept tfo transparent v4v6 v6only': none,
  'accept-proxy quic-force-retry generate-certificates': none,
  'accept-netscaler-cip backlog ca-ignore-err crt-ignore-err ca-sign-pass ecdhe guid-prefix id': word,
  'interface maxconn mss name nice process proto quic-cc-algo quic-socket shards tcp-ut thread': word,
  'ca-verify-file ca-sign-file crt-list default-crt tls-ticket-keys': certificate,
});

export const bind: Reader = (line) => {
  line.next();
  while (line.peek() !== undefined) {
    const name = line.next();
    const read = BIND.get(name);
    if (read === undefined) throw refusal(`the bind option "${name}" is unknown or not allowed`);
    read(line);
  }
};
