import {
  assertServerAddress,
  readCheckAddress,
  readCheckPort,
  readExternalAddress,
  readSourceAddress,
} from './addresses.ts';
import { assertHaproxyCertificateFile } from './files.ts';
import { anyWord, keywordTable, noArguments } from './rules.ts';
import { readFormatString, readSingleWordSample } from './samples.ts';
import { type HaproxyLine, type HaproxyLineReader, haproxyRuleError } from './words.ts';

const certificate: HaproxyLineReader = (line) => assertHaproxyCertificateFile(line.next());

const TLS = {
  'force-sslv3 force-tlsv10 force-tlsv11 force-tlsv12 force-tlsv13 ssl allow-0rtt': noArguments,
  'no-sslv3 no-tlsv10 no-tlsv11 no-tlsv12 no-tlsv13 no-tls-tickets': noArguments,
  'alpn npn ciphers ciphersuites client-sigalgs sigalgs curves ssl-min-ver ssl-max-ver verify': anyWord,
  'crt ca-file crl-file': certificate,
};

/** The options that may follow a server's address, with the reader for their arguments. */
const SERVER = keywordTable({
  ...TLS,
  'no-ssl no-ssl-reuse ssl-reuse tls-tickets check-ssl no-check-ssl tfo no-tfo stick non-stick': noArguments,
  'check no-check check-send-proxy no-check-send-proxy check-via-socks4 agent-check no-agent-check':
    noArguments,
  'backup no-backup disabled enabled send-proxy no-send-proxy send-proxy-v2 no-send-proxy-v2': noArguments,
  'send-proxy-v2-ssl no-send-proxy-v2-ssl send-proxy-v2-ssl-cn no-send-proxy-v2-ssl-cn': noArguments,
  'verifyhost check-alpn check-sni check-proto agent-inter agent-send rise fall inter fastinter': anyWord,
  'downinter cookie error-limit guid ws hash-key id maxconn maxqueue max-reuse minconn observe': anyWord,
  'on-error on-marked-down on-marked-up pool-low-conn pool-max-conn pool-purge-delay proto': anyWord,
  'proxy-v2-options redir resolve-net resolve-opts resolve-prefer slowstart tcp-ut weight': anyWord,
  'addr agent-addr': readCheckAddress,
  'port agent-port': readCheckPort,
  'sni pool-conn-name': readSingleWordSample,
  'set-proxy-v2-tlv-fmt': readFormatString,
  socks4: readExternalAddress,
  source: readSourceAddress,
  'usesrc interface': anyWord,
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
    throw haproxyRuleError(
      `init-addr cannot use the fixed address "${other}" (put the address in place of the server's hostname)`,
    );
  return methods.includes('libc');
}

/**
 * Reads the options after a server's address.
 * @returns whether a resolver other than the peer looks up the server's name
 */
function readServer(line: HaproxyLine): boolean {
  let hasOtherResolver = false;
  while (line.peek() !== undefined) {
    const token = line.next();
    const name = token.replace(/\(\w*\)$/, '');
    if (name === 'resolvers') hasOtherResolver = line.next() !== 'dns' || hasOtherResolver;
    else if (name === 'init-addr') hasOtherResolver = usesNodeResolver(line.next()) || hasOtherResolver;
    else {
      const read = SERVER.get(name);
      if (read === undefined)
        throw haproxyRuleError(`the server option "${token}" is unknown or not allowed`);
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
export const readServerOptions: HaproxyLineReader = (line) => {
  if (!readServer(line)) return;
  if (line.server === undefined)
    throw haproxyRuleError(
      'would let another resolver look up container names (set `resolvers` and `init-addr` in `server_option` or on a `server` line)',
    );
  assertServerAddress(line.server, line.owner, true);
};

/** Reads `NAME ADDRESS …`. */
export const readServerLine: HaproxyLineReader = (line) => {
  line.next();
  const address = line.next();
  assertServerAddress(address, line.owner, readServer(line));
};

/** Reads `PREFIX COUNT ADDRESS …`. */
export const readServerTemplate: HaproxyLineReader = (line) => {
  line.next();
  readServerLine(line);
};

/**
 * The options that may follow the address of a `bind`. `parseBindPorts` validates the address
 * itself.
 */
const BIND = keywordTable({
  ...TLS,
  'no-alpn no-ca-names strict-sni prefer-client-ciphers defer-accept tfo transparent v4v6 v6only':
    noArguments,
  'accept-proxy quic-force-retry generate-certificates': noArguments,
  'accept-netscaler-cip backlog ca-ignore-err crt-ignore-err ca-sign-pass ecdhe guid-prefix id': anyWord,
  'interface maxconn mss name nice process proto quic-cc-algo quic-socket shards tcp-ut thread': anyWord,
  'ca-verify-file ca-sign-file crt-list default-crt tls-ticket-keys': certificate,
});

export const readBindLine: HaproxyLineReader = (line) => {
  line.next();
  while (line.peek() !== undefined) {
    const name = line.next();
    const read = BIND.get(name);
    if (read === undefined) throw haproxyRuleError(`the bind option "${name}" is unknown or not allowed`);
    read(line);
  }
};
