import { CONSUL_GRPC_PORT, nodePorts } from '../../lib/node-ports.ts';

/**
 * What every line in haproxy.cfg has to be, also that of a record which was written before
 * `lines.ts` said what apps may write. HAProxy's file is line by line, so one string must stay one
 * line, and may not open a section of its own: that would change the config of others.
 */

/** Words that begin a section (HAProxy 2.4 to 3.2). */
const sections = new Set(
  (
    'acme backend cache crt-store defaults fcgi-app frontend global http-errors listen log-forward log-profile ' +
    'mailers peers program resolvers ring traces userlist'
  ).split(' '),
);

/**
 * HAProxy's own sockets, map and files: a line that changes or serves them would change the config
 * of others.
 */
const nodePaths = ['/run/covey', '/var/lib/covey'];

/** Why this text can't be part of a line; undefined if it can. */
export function faultOfText(text: string): string | undefined {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for
  if (/[\u0000-\u001f\u007f\u0085\u2028\u2029]/.test(text))
    return 'contains a line break or a control character';
  // quotes and escapes are as good as nothing in the middle of a word
  const path = nodePaths.find((one) => text.replace(/["'\\]/g, '').includes(one));
  if (path !== undefined) return `refers to ${path}, which is reserved for the node`;
  if (text.trimEnd().endsWith('\\')) return 'ends with a backslash, which would join it with the next line';
  return undefined;
}

/** Why this text can't be a line of a frontend or backend; undefined if it can. */
export function faultOfLine(text: string): string | undefined {
  const fault = faultOfText(text);
  if (fault !== undefined) return fault;
  const first = /^\s*(\S*)/.exec(text)?.[1] ?? '';
  // quotes and escapes (`\x62ackend`) could spell a section's name; `.if` and `.notice` are of the
  // preprocessor
  if (!/^[A-Za-z][A-Za-z0-9_-]*$/.test(first)) return 'does not start with a keyword';
  if (sections.has(first.toLowerCase())) return `starts with "${first}", which would open a new section`;
  if (first !== 'bind') return undefined;
  const ranges = readBind(text.trim().slice(first.length));
  return typeof ranges === 'string' ? ranges : undefined;
}

/**
 * HAProxy's identifiers: names of frontends, backends and servers. Its runtime API ends a command
 * that is too long for it.
 */
export function isIdentifier(text: string): boolean {
  return /^[A-Za-z0-9_.:-]{1,255}$/.test(text) && text !== '__proto__';
}

/**
 * Whether a `use_backend` option restricts anything: a rule of a shared frontend that always holds
 * would take everyone's traffic.
 */
export function hasCondition(option: string): boolean {
  const match = /^\s*(if|unless)\s+(\S.*)$/.exec(option);
  if (match === null) return false;
  const always =
    match[1] === 'if'
      ? /^(TRUE|!FALSE|{ always_true }|!{ always_false })$/
      : /^(FALSE|!TRUE|{ always_false }|!{ always_true })$/;
  const branches = (match[2] ?? '').trim().split(/\s+(?:or|\|\|)\s+/);
  if (match[1] === 'unless') return !branches.every((branch) => always.test(spaced(branch)));
  return !branches.some((branch) => always.test(spaced(branch)));
}

function spaced(text: string): string {
  return text.replace(/\s+/g, ' ').replace(/!\s+/g, '!').trim();
}

/** Matches the `bind` addresses that include 127.0.0.1, whatever the line's options are. */
const INCLUDES_LOOPBACK = /^(?:ipv4@)?(?:\*|0\.0\.0\.0|127\.0\.0\.1|localhost|):[\d-]+$/;

/** First and last port that a `bind` line takes, for each of its addresses. */
export type PortRange = readonly [first: number, last: number];

/**
 * The ports of the argument of a `bind` line, such as `*:2222`, `:::25,:::587 v4v6`, `*:5000-5010
 * ssl …`; or a string that says why it can't be served.
 */
export function readBind(text: string): PortRange[] | string {
  const fault = faultOfText(text);
  if (fault !== undefined) return fault;
  const ranges: PortRange[] = [];
  for (const address of (text.trim().split(/\s+/)[0] ?? '').split(',')) {
    // sockets by path or by number would reach what belongs to the node
    const match = /^(?:ipv[46]@)?([^@/"'\\$]*):(\d{1,5})(?:-(\d{1,5}))?$/.exec(address);
    if (match === null) return `"${address}" is not of the form [address]:port[-port]`;
    const first = Number(match[2]);
    const last = Number(match[3] ?? match[2]);
    if (first < 1 || last > 65535 || last < first) return `"${address}" has an invalid port or port range`;
    for (const [port, owner] of nodePorts) {
      // Version 0.2.0 accepted this port, so only new commits are rejected for it, by `judge`.
      if (port === CONSUL_GRPC_PORT && !INCLUDES_LOOPBACK.test(address)) continue;
      if (port >= first && port <= last) return `port ${port} is reserved on the node for ${owner}`;
    }
    ranges.push([first, last]);
  }
  return ranges;
}
