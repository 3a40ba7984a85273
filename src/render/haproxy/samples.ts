import { assertHaproxyCertificateFile, assertHaproxyTextFile } from './files.ts';
import { createHaproxyLine, type HaproxyLine, type HaproxyLineReader, haproxyRuleError } from './words.ts';

/** Builds a regular expression that matches any of these space-separated names. */
const anyName = (...names: readonly string[]) => new RegExp(`^(?:${names.join('|').replace(/\s+/g, '|')})$`);

/** The counters of a stick table. */
const COUNTERS =
  '(?:bytes_in_rate|bytes_out_rate|conn_cnt|conn_cur|conn_rate|gpc[01]?_rate|glitch_cnt|glitch_rate|kbytes_in|kbytes_out|sess_cnt|sess_rate|http_(?:req|err|fail)_(?:cnt|rate))';

/**
 * The allowed sample fetches for requests, connections and HAProxy itself (manual, 7.3.2 to 7.3.6).
 */
const FETCHES = anyName(
  'always_true always_false bool bin int ipv4 ipv6 meth str acl var uuid rand date date_us stopping',
  'hostname nbproc pid proc thread uptime act_conn quic_enabled wait_end prio_class prio_offset',
  'nbsrv queue avg_queue connslots cur_(?:client|server|tunnel)_timeout last_rule_(?:file|line)',
  'be_(?:id|name|conn|conn_free|sess_rate|server_timeout|tunnel_timeout) bc_be_queue bc_srv_queue',
  'fe_(?:id|name|conn|req_rate|sess_rate|client_timeout|defbe)',
  'srv_(?:id|name|is_up|conn|conn_free|queue|sess_rate|weight|iweight|uweight)',
  `sc[012]?_(?:${COUNTERS}|get_gp[tc][01]?|tracked|trackers) src_(?:${COUNTERS}|get_gp[tc][01]?)`,
  '(?:sc[012]?|src)_(?:clr|inc)_gpc[01]? src_updt_conn_cnt table_avl table_cnt',
  '(?:src|dst|(?:fc|bc)_(?:src|dst))(?:_port|_is_local)? dst_conn so_id so_name accept_date request_date',
  '[fb]c_(?:err|err_str|glitches|http_major|nb_streams|settings?_streams_limit|rtt|rttvar)',
  'fc_(?:rcvd_proxy|pp_authority|pp_unique_id|pp_tlv|unacked|sacked|retrans|fackets|lost|reordering)',
  '[fb]s\\.(?:id|aborted|rst_code) bytes_in bytes_out (?:txn|fc|bc|req|res)\\.timer\\.[a-z]+',
  'txn\\.(?:conn_retries|id32|redispatched|sess_term_state|status) ssl_(?:fc|bc|c|f|s)(?:_[a-z0-9_]+)?',
  '(?:re[qs]\\.)?payload(?:_lv)? (?:req\\.)?rdp_cookie(?:_cnt)? re[qs]\\.len req_len rep_ssl_hello_type',
  're[qs]\\.ssl_hello_type req[._]ssl_(?:sni|ver|hello_type) req\\.ssl_(?:alpn|ec_ext|st_ext)',
  '(?:re[qs]\\.)?f?hdr(?:_cnt|_ip|_val|_names)? shdr(?:_cnt|_ip|_val)? cookie',
  '(?:re[qs]\\.)?cook(?:_cnt|_val|_names)? scook(?:_cnt|_val)? re[qs]\\.(?:ver|hdrs|hdrs_bin)',
  're[qs]\\.body(?:_len|_size)? req\\.body_param req_ver resp_ver req[._]proto_http http_first_req',
  'base base32 base32\\+src baseq method path pathq query status server_status unique-id',
  'url url32 url32\\+src url_ip url_port url_param urlp urlp_val capture\\.re[qs]\\.(?:hdr|method|uri|ver)',
  'http_auth_(?:type|user|pass|bearer)',
);

/** The allowed converters (manual, 7.3.1). */
const CONVERTERS = anyName(
  'add and bool cpl div even mod mul neg not odd or sub xor iif strcmp secure_memcmp',
  'add_item b64dec base64 ub64dec ub64enc be2dec be2hex hex hex2i bytes concat cut_crlf field word',
  'host_only port_only http_date language length lower upper ltrim rtrim param regsub json json_query',
  'ipmask htonl ltime ms_ltime us_ltime utime ms_utime us_utime url_dec url_enc x509_v_err_str',
  'aes_gcm_dec aes_gcm_enc crc32 crc32c digest djb2 hmac sdbm sha1 sha2 wt6 xxh3 xxh32 xxh64',
  'fix_is_valid fix_tag_value mqtt_is_valid mqtt_field_value protobuf ungrpc rfc7239_[a-z0-9_]+',
  'jwt_header_query jwt_payload_query jwt_verify nbsrv srv_queue set-var unset-var map(?:_[a-z]+)*',
  `in_table table_(?:${COUNTERS}|expire|gpt0?|gpc[01]?|idle|server_id|trackers)`,
);

/** Legacy ACL criteria have the match method as a suffix of their name. */
const MATCH_SUFFIX = /_(?:beg|dir|dom|end|len|reg|sub)$/;

/**
 * Requires a variable scope that ends with the connection, request or check. Process-wide variables
 * would be shared by all apps.
 */
export function assertLocalVariable(name: string): void {
  if (/^(?:sess|txn|req|res|check)\.[\w.]+$/.test(name)) return;
  throw haproxyRuleError(
    `the variable "${name}" could be shared with other apps (use the scope txn or sess)`,
  );
}

/** Returns the end position and the arguments of `name(…)`, parsed as in HAProxy's `src/arg.c`. */
function readArguments(text: string, start: number): [end: number, args: string[]] {
  if (text.charAt(start) !== '(') return [start, []];
  const args = [''];
  let quote = '';
  for (let at = start + 1; at < text.length; at += 1) {
    const char = text.charAt(at);
    const next = text.charAt(at + 1);
    if ((char === '"' || char === "'") && (quote === '' || quote === char)) quote = quote === '' ? char : '';
    else if (quote === '' && char === ')') return [at + 1, args];
    else if (quote === '' && char === ',') args.push('');
    else {
      const isEscaped = char === '\\' && quote !== "'" && next !== '' && ' \\"\''.includes(next);
      args.push(`${args.pop()}${isEscaped ? next : char}`);
      if (isEscaped) at += 1;
    }
  }
  throw haproxyRuleError(`"${text}" has a "(" that is not closed`);
}

const nameAt = (text: string, start: number): string => /^[\w.:+-]*/.exec(text.slice(start))?.[0] ?? '';

/** Validates one `name(…)` and returns its end position. */
function readCall(
  text: string,
  start: number,
  isAllowed: (name: string) => boolean,
  line: HaproxyLine,
): number {
  const name = nameAt(text, start);
  const [end, args] = readArguments(text, start + name.length);
  if (!isAllowed(name)) throw unknownSampleError(name);
  const [first = '', second = ''] = args;
  if (name.startsWith('map')) assertHaproxyTextFile(first);
  if (/^(?:un)?set-var$/.test(name)) assertLocalVariable(first);
  if (name === 'jwt_verify' && !/^HS\d+$/.test(first) && !/^[a-z]+\.\w+$/.test(second))
    assertHaproxyCertificateFile(second);
  // These fetches modify a table's counters, so the table must belong to the owner.
  if (/(?:inc|clr)_gpc|updt_conn/.test(name)) for (const arg of args) if (/\D/.test(arg)) line.refer(arg);
  return end;
}

function unknownSampleError(name: string): Error {
  if (name === 'env')
    return haproxyRuleError('reading environment variables of HAProxy is not allowed (use a literal value)');
  return haproxyRuleError(`the sample fetch or converter "${name}" is unknown or not allowed`);
}

/** Validates an expression such as `hdr(host),lower` and returns its end position. */
function readExpression(text: string, start: number, line: HaproxyLine, isName = isFetch): number {
  return readConverters(text, readCall(text, start, isName, line), line);
}

const isFetch = (name: string): boolean => FETCHES.test(name);
const isConverter = (name: string): boolean => CONVERTERS.test(name);

function readConverters(text: string, start: number, line: HaproxyLine): number {
  let at = start;
  while (text.charAt(at) === ',') {
    while (text.charAt(at) === ',') at += 1;
    if (at < text.length) at = readCall(text, at, isConverter, line);
  }
  return at;
}

function assertEnd(text: string, end: number): void {
  if (end < text.length)
    throw haproxyRuleError(`unexpected "${text.slice(end)}" after "${text.slice(0, end)}"`);
}

/** Reads the following words that are converters, because HAProxy adds them to the expression. */
function readTrailingConverters(line: HaproxyLine): void {
  for (let word = line.peek(); word !== undefined; word = line.peek()) {
    const name = nameAt(word, 0);
    if (name === '' || (!isConverter(name) && word.charAt(name.length) !== '(')) return;
    assertEnd(word, readConverters(word, readCall(word, 0, isConverter, line), line));
    line.next();
  }
}

/** Reads an expression that consists of one word. */
export const readSingleWordSample: HaproxyLineReader = (line) => {
  const word = line.next();
  assertEnd(word, readExpression(word, 0, line));
};

/** Reads an expression, including converters in the following words. */
export const readSampleExpression: HaproxyLineReader = (line) => {
  readSingleWordSample(line);
  readTrailingConverters(line);
};

/**
 * Reads a format string for a log line, a header or another text. Each `%[…]` in it is an
 * expression.
 */
export const readFormatString: HaproxyLineReader = (line) => {
  const text = line.next();
  for (let at = text.indexOf('%'); at !== -1; at = text.indexOf('%', at)) {
    const [marker = '%'] = /^%(?:\([^)]*\))?(?:\{[^}]*\}|%)?/.exec(text.slice(at)) ?? [];
    at += marker.length;
    if (text.charAt(at) !== '[' || /%.*%$/.test(marker)) continue;
    at = readExpression(text, at + 1, line);
    if (text.charAt(at) !== ']') throw haproxyRuleError(`"${text}" has a "%[" that is not closed`);
  }
};

/** Reads an ACL criterion such as `hdr(host) -i a.example.com`: a sample, flags and patterns. */
export const readAclCriterion: HaproxyLineReader = (line) => {
  const word = line.next();
  const isLegacy = !isFetch(nameAt(word, 0));
  assertEnd(
    word,
    readExpression(word, 0, line, (name) => isFetch(isLegacy ? name.replace(MATCH_SUFFIX, '') : name)),
  );
  if (!isLegacy) readTrailingConverters(line);
  while (line.peek()?.startsWith('-')) {
    const flag = line.next();
    if (flag === '--') break;
    if (flag === '-f') assertHaproxyTextFile(line.next());
    else if (flag === '-m' || flag === '-u') line.next();
    else if (!['-i', '-n', '-M'].includes(flag))
      throw haproxyRuleError(
        `expected a pattern, but found "${flag}" (put "--" before a pattern that starts with "-")`,
      );
  }
  while (line.peek() !== undefined) line.next();
};

/** Reads an optional `if …` or `unless …` up to the end of the line. */
export const readAclCondition: HaproxyLineReader = (line) => {
  if (line.peek() !== 'if' && line.peek() !== 'unless') return;
  line.next();
  while (line.peek() !== undefined) {
    const word = line.next().replace(/^!+/, '');
    if (word !== '{') continue; // An ACL name, "or", or a lone "!".
    const inner: string[] = [];
    while (line.peek() !== undefined && line.peek() !== '}') inner.push(line.next());
    if (line.next() !== '}') throw haproxyRuleError('a "{" in the condition is not closed');
    readAclCriterion(createHaproxyLine(inner, line));
  }
};
