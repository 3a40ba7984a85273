import { checkedAddress, checkedPort, logTarget, ownAddress } from './addresses.ts';
import { textFile } from './files.ts';
import {
  httpRule,
  inOrder,
  none,
  oneOf,
  options,
  own,
  redirect,
  reply,
  rest,
  table,
  tcpRule,
  unknown,
  word,
} from './rules.ts';
import { condition, criterion, format, oneSample, sample } from './samples.ts';
import { bind, server, serverOptions, serverTemplate } from './servers.ts';
import { type About, type Line, lineOf, type Reader, readWords, writeWords } from './words.ts';

const OPTIONS = oneOf(
  {
    'abortonclose accept-invalid-http-request accept-invalid-http-response allbackups checkcache': none,
    'accept-unsafe-violations-in-http-request accept-unsafe-violations-in-http-response': none,
    'clitcpka contstats disable-h2-upgrade dontlog-normal dontlognull h1-case-adjust-bogus-client': none,
    'h1-case-adjust-bogus-server http-buffer-request http-ignore-probes http-keep-alive': none,
    'http-no-delay http-pretend-keepalive http-server-close http-use-proxy-header httpclose': none,
    'idle-close-on-response independent-streams log-health-checks log-separate-errors logasap': none,
    'nolinger persist prefer-last-server socket-stats splice-auto splice-request splice-response': none,
    'srvtcpka tcp-smart-accept tcp-smart-connect tcpka': none,
    'forwardfor http-restrict-req-hdr-names httplog httpslog originalto redispatch tcplog': rest,
    'httpchk ldap-check mysql-check pgsql-check redis-check smtpchk spop-check ssl-hello-chk tcp-check': rest,
    forwarded: options({
      'proto host by by_port for for_port': none,
      'host-expr by-expr by_port-expr for-expr for_port-expr': oneSample,
    }),
  },
  'option ',
);

const connect = options({
  'default send-proxy via-socks4 ssl linger': none,
  'alpn proto comment sni': word,
  addr: checkedAddress,
  port: checkedPort,
});
const expect = options({
  '!': none,
  'min-recv on-success on-error ok-status error-status tout-status comment -m string rstring': word,
  'binary rbinary status rstatus name value': word,
  'string-lf binary-lf name-lf value-lf': format,
  'status-code': oneSample,
  'hdr fhdr custom': none,
});
const CHECK: Readonly<Record<string, Reader>> = {
  comment: word,
  connect,
  expect,
  'set-var': sample,
  'set-var-fmt': format,
  'unset-var': none,
};

const NUMBERS =
  'clitcpka-cnt clitcpka-idle clitcpka-intvl srvtcpka-cnt srvtcpka-idle srvtcpka-intvl backlog fullconn guid id maxconn ' +
  'hash-balance-factor hash-key http-reuse http-send-name-header dynamic-cookie-key log-tag retries unique-id-header ' +
  'max-keep-alive-queue max-session-srv-conns monitor-uri disabled enabled';

/**
 * The lines that a frontend or backend may contain, by keyword (HAProxy 3.0 manual, section 4.2).
 */
const LINES = table({
  [NUMBERS]: word,
  'capture compression cookie declare description hash-type persist rate-limit retry-on timeout': rest,
  acl: inOrder(word, criterion),
  balance: oneOf(
    {
      'roundrobin static-rr first leastconn random source uri url_param hdr rdp-cookie sticky': rest,
      hash: sample,
    },
    'balance ',
  ),
  bind,
  'default-server': serverOptions,
  default_backend: own,
  errorfile: inOrder(word, (line) => textFile(line.next())),
  'errorloc errorloc302 errorloc303': inOrder(word, word),
  'error-log-format log-format log-format-sd unique-id-format': format,
  filter: oneOf(
    {
      compression: none,
      'bwlim-in bwlim-out': inOrder(
        word,
        options({ 'default-limit default-period limit min-size': word, key: sample, table: own }),
      ),
    },
    'filter ',
  ),
  'force-persist ignore-persist': condition,
  'http-after-response http-request http-response': httpRule,
  'http-check': oneOf({
    ...CHECK,
    'disable-on-404 send-state': none,
    send: options({
      'meth uri ver body comment': word,
      'uri-lf body-lf': format,
      hdr: inOrder(word, format),
    }),
  }),
  'http-error': reply,
  'load-server-state-from-file': oneOf({ 'global none': none }),
  log: inOrder(logTarget, rest),
  mode: oneOf({ 'tcp http': none }),
  monitor: inOrder(word, condition),
  'no default': (line) => {
    const first = line.next();
    if (first === 'option') OPTIONS(line);
    else if (first !== 'log') throw unknown(first);
  },
  option: OPTIONS,
  redirect: inOrder(redirect, condition),
  server,
  'server-template': serverTemplate,
  source: inOrder(ownAddress, options({ 'usesrc interface': word })),
  stats: oneOf(
    {
      'auth enable hide-version realm refresh scope show-desc show-legends show-modules show-node uri': rest,
      'http-request': httpRule,
    },
    'stats ',
  ),
  stick: inOrder(word, sample, options({ table: own }), condition),
  'stick-table': options({
    'type size expire store len': word,
    'nopurge recv-only': none,
    srvkey: word,
    'write-to': own,
  }),
  'tcp-check': oneOf({
    ...CHECK,
    'send send-binary': inOrder(word, options({ comment: word })),
    'send-lf send-binary-lf': inOrder(format, options({ comment: word })),
  }),
  'tcp-request tcp-response': (line) => {
    if (line.next() === 'inspect-delay') word(line);
    else tcpRule(line);
  },
  use_backend: inOrder(own, condition),
  'use-server': inOrder(format, condition),
});

/** The reader for each kind of text: a complete line, or a part of a line that covey generates. */
const KINDS = {
  line: (line: Line) => {
    const first = line.next();
    const read = LINES.get(first);
    if (read === undefined) throw unknown(first);
    read(line);
  },
  bind,
  server: serverOptions,
  condition,
} as const satisfies Record<string, Reader>;

export type Kind = keyof typeof KINDS;

/**
 * Validates a text from HAPROXY and returns it as it will appear in haproxy.cfg, regenerated from
 * the words that HAProxy would read.
 * @throws CoveyError `invalid` for anything that is not known to be safe for the node and its other
 * apps
 */
export function readText(kind: Kind, text: string, context: About): string {
  const words = readWords(text);
  const line = lineOf(words, context);
  KINDS[kind](line);
  const leftover = line.peek();
  if (leftover !== undefined) throw unknown(leftover);
  return writeWords(words);
}
