import { readCheckAddress, readCheckPort, readLogTarget, readSourceAddress } from './addresses.ts';
import { assertHaproxyTextFile } from './files.ts';
import {
  anyOptionsOf,
  anyWord,
  anyWords,
  keywordTable,
  noArguments,
  oneKeywordOf,
  ownSectionName,
  readHttpRule,
  readInOrder,
  readTcpRule,
  redirectOptions,
  replyOptions,
  unknownKeywordError,
} from './rules.ts';
import {
  readAclCondition,
  readAclCriterion,
  readFormatString,
  readSampleExpression,
  readSingleWordSample,
} from './samples.ts';
import { readBindLine, readServerLine, readServerOptions, readServerTemplate } from './servers.ts';
import {
  createHaproxyLine,
  type HaproxyLine,
  type HaproxyLineContext,
  type HaproxyLineReader,
  joinHaproxyWords,
  splitHaproxyWords,
} from './words.ts';

const OPTIONS = oneKeywordOf(
  {
    'abortonclose accept-invalid-http-request accept-invalid-http-response allbackups checkcache':
      noArguments,
    'accept-unsafe-violations-in-http-request accept-unsafe-violations-in-http-response': noArguments,
    'clitcpka contstats disable-h2-upgrade dontlog-normal dontlognull h1-case-adjust-bogus-client':
      noArguments,
    'h1-case-adjust-bogus-server http-buffer-request http-ignore-probes http-keep-alive': noArguments,
    'http-no-delay http-pretend-keepalive http-server-close http-use-proxy-header httpclose': noArguments,
    'idle-close-on-response independent-streams log-health-checks log-separate-errors logasap': noArguments,
    'nolinger persist prefer-last-server socket-stats splice-auto splice-request splice-response':
      noArguments,
    'srvtcpka tcp-smart-accept tcp-smart-connect tcpka': noArguments,
    'forwardfor http-restrict-req-hdr-names httplog httpslog originalto redispatch tcplog': anyWords,
    'httpchk ldap-check mysql-check pgsql-check redis-check smtpchk spop-check ssl-hello-chk tcp-check':
      anyWords,
    forwarded: anyOptionsOf({
      'proto host by by_port for for_port': noArguments,
      'host-expr by-expr by_port-expr for-expr for_port-expr': readSingleWordSample,
    }),
  },
  'option ',
);

const connect = anyOptionsOf({
  'default send-proxy via-socks4 ssl linger': noArguments,
  'alpn proto comment sni': anyWord,
  addr: readCheckAddress,
  port: readCheckPort,
});
const expect = anyOptionsOf({
  '!': noArguments,
  'min-recv on-success on-error ok-status error-status tout-status comment -m string rstring': anyWord,
  'binary rbinary status rstatus name value': anyWord,
  'string-lf binary-lf name-lf value-lf': readFormatString,
  'status-code': readSingleWordSample,
  'hdr fhdr custom': noArguments,
});
const CHECK: Readonly<Record<string, HaproxyLineReader>> = {
  comment: anyWord,
  connect,
  expect,
  'set-var': readSampleExpression,
  'set-var-fmt': readFormatString,
  'unset-var': noArguments,
};

const NUMBERS =
  'clitcpka-cnt clitcpka-idle clitcpka-intvl srvtcpka-cnt srvtcpka-idle srvtcpka-intvl backlog fullconn guid id maxconn ' +
  'hash-balance-factor hash-key http-reuse http-send-name-header dynamic-cookie-key log-tag retries unique-id-header ' +
  'max-keep-alive-queue max-session-srv-conns monitor-uri disabled enabled';

/**
 * The lines that a frontend or backend may contain, by keyword (HAProxy 3.0 manual, section 4.2).
 */
const LINES = keywordTable({
  [NUMBERS]: anyWord,
  'capture compression cookie declare description hash-type persist rate-limit retry-on timeout': anyWords,
  acl: readInOrder(anyWord, readAclCriterion),
  balance: oneKeywordOf(
    {
      'roundrobin static-rr first leastconn random source uri url_param hdr rdp-cookie sticky': anyWords,
      hash: readSampleExpression,
    },
    'balance ',
  ),
  bind: readBindLine,
  'default-server': readServerOptions,
  default_backend: ownSectionName,
  errorfile: readInOrder(anyWord, (line) => assertHaproxyTextFile(line.next())),
  'errorloc errorloc302 errorloc303': readInOrder(anyWord, anyWord),
  'error-log-format log-format log-format-sd unique-id-format': readFormatString,
  filter: oneKeywordOf(
    {
      compression: noArguments,
      'bwlim-in bwlim-out': readInOrder(
        anyWord,
        anyOptionsOf({
          'default-limit default-period limit min-size': anyWord,
          key: readSampleExpression,
          table: ownSectionName,
        }),
      ),
    },
    'filter ',
  ),
  'force-persist ignore-persist': readAclCondition,
  'http-after-response http-request http-response': readHttpRule,
  'http-check': oneKeywordOf({
    ...CHECK,
    'disable-on-404 send-state': noArguments,
    send: anyOptionsOf({
      'meth uri ver body comment': anyWord,
      'uri-lf body-lf': readFormatString,
      hdr: readInOrder(anyWord, readFormatString),
    }),
  }),
  'http-error': replyOptions,
  'load-server-state-from-file': oneKeywordOf({ 'global none': noArguments }),
  log: readInOrder(readLogTarget, anyWords),
  mode: oneKeywordOf({ 'tcp http': noArguments }),
  monitor: readInOrder(anyWord, readAclCondition),
  'no default': (line) => {
    const first = line.next();
    if (first === 'option') OPTIONS(line);
    else if (first !== 'log') throw unknownKeywordError(first);
  },
  option: OPTIONS,
  redirect: readInOrder(redirectOptions, readAclCondition),
  server: readServerLine,
  'server-template': readServerTemplate,
  source: readInOrder(readSourceAddress, anyOptionsOf({ 'usesrc interface': anyWord })),
  stats: oneKeywordOf(
    {
      'auth enable hide-version realm refresh scope show-desc show-legends show-modules show-node uri':
        anyWords,
      'http-request': readHttpRule,
    },
    'stats ',
  ),
  stick: readInOrder(
    anyWord,
    readSampleExpression,
    anyOptionsOf({ table: ownSectionName }),
    readAclCondition,
  ),
  'stick-table': anyOptionsOf({
    'type size expire store len': anyWord,
    'nopurge recv-only': noArguments,
    srvkey: anyWord,
    'write-to': ownSectionName,
  }),
  'tcp-check': oneKeywordOf({
    ...CHECK,
    'send send-binary': readInOrder(anyWord, anyOptionsOf({ comment: anyWord })),
    'send-lf send-binary-lf': readInOrder(readFormatString, anyOptionsOf({ comment: anyWord })),
  }),
  'tcp-request tcp-response': (line) => {
    if (line.next() === 'inspect-delay') anyWord(line);
    else readTcpRule(line);
  },
  use_backend: readInOrder(ownSectionName, readAclCondition),
  'use-server': readInOrder(readFormatString, readAclCondition),
});

/** The reader for each kind of text: a complete line, or a part of a line that covey generates. */
const KINDS = {
  line: (line: HaproxyLine) => {
    const first = line.next();
    const read = LINES.get(first);
    if (read === undefined) throw unknownKeywordError(first);
    read(line);
  },
  bind: readBindLine,
  server: readServerOptions,
  condition: readAclCondition,
} as const satisfies Record<string, HaproxyLineReader>;

export type HaproxyTextKind = keyof typeof KINDS;

/**
 * Validates a text from HAPROXY and returns it as it will appear in haproxy.cfg, regenerated from
 * the words that HAProxy would read.
 * @throws CoveyError `invalid` for anything that is not known to be safe for the node and its other
 * apps
 */
export function normalizeHaproxyText(
  kind: HaproxyTextKind,
  text: string,
  context: HaproxyLineContext,
): string {
  const words = splitHaproxyWords(text);
  const line = createHaproxyLine(words, context);
  KINDS[kind](line);
  const leftover = line.peek();
  if (leftover !== undefined) throw unknownKeywordError(leftover);
  return joinHaproxyWords(words);
}
