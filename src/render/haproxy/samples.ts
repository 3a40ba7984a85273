import { certificateFile, textFile } from './files.ts';
import { type Line, lineOf, type Reader, refusal } from './words.ts';

/** A name out of some: `one` or `two`. */
const named = (...names: readonly string[]) => new RegExp(`^(?:${names.join('|').replace(/\s+/g, '|')})$`);

/** What HAProxy counts in a stick table. */
const COUNTED =
  '(?:bytes_in_rate|bytes_out_rate|conn_cnt|conn_cur|conn_rate|gpc[01]?_rate|glitch_cnt|glitch_rate|kbytes_in|kbytes_out|sess_cnt|sess_rate|http_(?:req|err|fail)_(?:cnt|rate))';

/** What one may ask of a request, a connection and HAProxy itself (its manual, 7.3.2 to 7.3.6). */
const FETCHES = named(
  'always_true always_false bool bin int ipv4 ipv6 meth str acl var uuid rand date date_us stopping',
  'hostname nbproc pid proc thread uptime act_conn quic_enabled wait_end prio_class prio_offset',
  'nbsrv queue avg_queue connslots cur_(?:client|server|tunnel)_timeout last_rule_(?:file|line)',
  'be_(?:id|name|conn|conn_free|sess_rate|server_timeout|tunnel_timeout) bc_be_queue bc_srv_queue',
  'fe_(?:id|name|conn|req_rate|sess_rate|client_timeout|defbe)',
  'srv_(?:id|name|is_up|conn|conn_free|queue|sess_rate|weight|iweight|uweight)',
  `sc[012]?_(?:${COUNTED}|get_gp[tc][01]?|tracked|trackers) src_(?:${COUNTED}|get_gp[tc][01]?)`,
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

/** What may be made of that (7.3.1). */
const CONVERTERS = named(
  'add and bool cpl div even mod mul neg not odd or sub xor iif strcmp secure_memcmp',
  'add_item b64dec base64 ub64dec ub64enc be2dec be2hex hex hex2i bytes concat cut_crlf field word',
  'host_only port_only http_date language length lower upper ltrim rtrim param regsub json json_query',
  'ipmask htonl ltime ms_ltime us_ltime utime ms_utime us_utime url_dec url_enc x509_v_err_str',
  'aes_gcm_dec aes_gcm_enc crc32 crc32c digest djb2 hmac sdbm sha1 sha2 wt6 xxh3 xxh32 xxh64',
  'fix_is_valid fix_tag_value mqtt_is_valid mqtt_field_value protobuf ungrpc rfc7239_[a-z0-9_]+',
  'jwt_header_query jwt_payload_query jwt_verify nbsrv srv_queue set-var unset-var map(?:_[a-z]+)*',
  `in_table table_(?:${COUNTED}|expire|gpt0?|gpc[01]?|idle|server_id|trackers)`,
);

/** Old criteria of conditions have their way to compare in their name. */
const COMPARED = /_(?:beg|dir|dom|end|len|reg|sub)$/;

/** Variables end with what they are of; those of the whole process are shared by all apps. */
export function ownVariable(name: string): void {
  if (/^(?:sess|txn|req|res|check)\.[\w.]+$/.test(name)) return;
  throw refusal(`the variable "${name}" could be shared with other apps (use the scope txn or sess)`);
}

/** Where the arguments of `name(…)` end, and what they are, as in HAProxy's `src/arg.c`. */
function readArguments(text: string, start: number): [end: number, args: string[]] {
  if (text.charAt(start) !== '(') return [start, []];
  const args = [''];
  let quote = '';
  for (let at = start + 1; at < text.length; at += 1) {
    const sign = text.charAt(at);
    const next = text.charAt(at + 1);
    if ((sign === '"' || sign === "'") && (quote === '' || quote === sign)) quote = quote === '' ? sign : '';
    else if (quote === '' && sign === ')') return [at + 1, args];
    else if (quote === '' && sign === ',') args.push('');
    else {
      const isEscaped = sign === '\\' && quote !== "'" && next !== '' && ' \\"\''.includes(next);
      args.push(`${args.pop()}${isEscaped ? next : sign}`);
      if (isEscaped) at += 1;
    }
  }
  throw refusal(`"${text}" has a "(" that is not closed`);
}

const nameAt = (text: string, start: number): string => /^[\w.:+-]*/.exec(text.slice(start))?.[0] ?? '';

/** Checks one `name(…)`, and says where it ends. */
function readCall(text: string, start: number, names: (name: string) => boolean, line: Line): number {
  const name = nameAt(text, start);
  const [end, args] = readArguments(text, start + name.length);
  if (!names(name)) throw unknown(name);
  const [first = '', second = ''] = args;
  if (name.startsWith('map')) textFile(first);
  if (/^(?:un)?set-var$/.test(name)) ownVariable(first);
  if (name === 'jwt_verify' && !/^HS\d+$/.test(first) && !/^[a-z]+\.\w+$/.test(second))
    certificateFile(second);
  // They change what a table counts.
  if (/(?:inc|clr)_gpc|updt_conn/.test(name)) for (const one of args) if (/\D/.test(one)) line.refer(one);
  return end;
}

function unknown(name: string): Error {
  if (name === 'env')
    return refusal('reading environment variables of HAProxy is not allowed (use a literal value)');
  return refusal(`the sample fetch or converter "${name}" is unknown or not allowed`);
}

/** An expression such as `hdr(host),lower`. @returns where it ends in the text */
function readExpression(text: string, start: number, line: Line, isName = isFetch): number {
  return readConverters(text, readCall(text, start, isName, line), line);
}

const isFetch = (name: string): boolean => FETCHES.test(name);
const isConverter = (name: string): boolean => CONVERTERS.test(name);

function readConverters(text: string, start: number, line: Line): number {
  let at = start;
  while (text.charAt(at) === ',') {
    while (text.charAt(at) === ',') at += 1;
    if (at < text.length) at = readCall(text, at, isConverter, line);
  }
  return at;
}

function assertEnd(text: string, end: number): void {
  if (end < text.length) throw refusal(`unexpected "${text.slice(end)}" after "${text.slice(0, end)}"`);
}

/** HAProxy takes the next words for converters too, as far as they are some. */
function readFurther(line: Line): void {
  for (let word = line.peek(); word !== undefined; word = line.peek()) {
    const name = nameAt(word, 0);
    if (name === '' || (!isConverter(name) && word.charAt(name.length) !== '(')) return;
    assertEnd(word, readConverters(word, readCall(word, 0, isConverter, line), line));
    line.next();
  }
}

/** An expression of one word. */
export const oneSample: Reader = (line) => {
  const word = line.next();
  assertEnd(word, readExpression(word, 0, line));
};

/** An expression. */
export const sample: Reader = (line) => {
  oneSample(line);
  readFurther(line);
};

/** What a log line, a header and other texts are made of: `%[…]` in it is an expression. */
export const format: Reader = (line) => {
  const text = line.next();
  for (let at = text.indexOf('%'); at !== -1; at = text.indexOf('%', at)) {
    const [begin = '%'] = /^%(?:\([^)]*\))?(?:\{[^}]*\}|%)?/.exec(text.slice(at)) ?? [];
    at += begin.length;
    if (text.charAt(at) !== '[' || /%.*%$/.test(begin)) continue;
    at = readExpression(text, at + 1, line);
    if (text.charAt(at) !== ']') throw refusal(`"${text}" has a "%[" that is not closed`);
  }
};

/** `hdr(host) -i a.example.com`: what is asked, how it is compared, and with what. */
export const criterion: Reader = (line) => {
  const word = line.next();
  const isOld = !isFetch(nameAt(word, 0));
  assertEnd(
    word,
    readExpression(word, 0, line, (name) => isFetch(isOld ? name.replace(COMPARED, '') : name)),
  );
  if (!isOld) readFurther(line);
  while (line.peek()?.startsWith('-')) {
    const flag = line.next();
    if (flag === '--') break;
    if (flag === '-f') textFile(line.next());
    else if (flag === '-m' || flag === '-u') line.next();
    else if (!['-i', '-n', '-M'].includes(flag))
      throw refusal(
        `expected a pattern, but found "${flag}" (put "--" before a pattern that starts with "-")`,
      );
  }
  while (line.peek() !== undefined) line.next();
};

/** `if …` or `unless …` to the end of the line; or nothing. */
export const condition: Reader = (line) => {
  if (line.peek() !== 'if' && line.peek() !== 'unless') return;
  line.next();
  while (line.peek() !== undefined) {
    const word = line.next().replace(/^!+/, '');
    if (word !== '{') continue; // the name of an acl, "or", or the sign alone
    const inner: string[] = [];
    while (line.peek() !== undefined && line.peek() !== '}') inner.push(line.next());
    if (line.next() !== '}') throw refusal('a "{" in the condition is not closed');
    criterion(lineOf(inner, line));
  }
};
