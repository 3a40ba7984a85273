import { CONSUL_GRPC_PORT, nodePorts } from '../../lib/node-ports.ts';

/**
 * The checks that every line in haproxy.cfg must pass, including the lines of records that are
 * older than the allowlist in `allowlist.ts`. HAProxy parses its file line by line, so a string
 * must remain one line and must not open a section, which would change the configuration of other
 * apps.
 */

/** The keywords that start a section (HAProxy 2.4 to 3.2). */
const SECTION_KEYWORDS = new Set(
  (
    'acme backend cache crt-store defaults fcgi-app frontend global http-errors listen log-forward log-profile ' +
    'mailers peers program resolvers ring traces userlist'
  ).split(' '),
);

/**
 * The directories of HAProxy's sockets, map and files. Changing or serving them would affect other
 * apps.
 */
const nodePaths = ['/run/covey', '/var/lib/covey'];

/** Returns the reason why a text cannot be part of a line, or undefined if it can. */
export function haproxyTextError(text: string): string | undefined {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: the purpose is to detect them
  if (/[\u0000-\u001f\u007f\u0085\u2028\u2029]/.test(text))
    return 'contains a line break or a control character';
  // Remove quotes and backslashes first, because they can hide a path inside a word.
  const path = nodePaths.find((nodePath) => text.replace(/["'\\]/g, '').includes(nodePath));
  if (path !== undefined) return `refers to ${path}, which is reserved for the node`;
  if (text.trimEnd().endsWith('\\')) return 'ends with a backslash, which would join it with the next line';
  return undefined;
}

/**
 * Returns the reason why a text cannot be a line of a frontend or backend, or undefined if it can.
 */
export function haproxyLineError(text: string): string | undefined {
  const fault = haproxyTextError(text);
  if (fault !== undefined) return fault;
  const first = /^\s*(\S*)/.exec(text)?.[1] ?? '';
  // Quotes and escapes (`\x62ackend`) could spell a section keyword, and `.if` and `.notice` are
  // preprocessor directives.
  if (!/^[A-Za-z][A-Za-z0-9_-]*$/.test(first)) return 'does not start with a keyword';
  if (SECTION_KEYWORDS.has(first.toLowerCase()))
    return `starts with "${first}", which would open a new section`;
  if (first !== 'bind') return undefined;
  const ranges = parseBindPorts(text.trim().slice(first.length));
  return typeof ranges === 'string' ? ranges : undefined;
}

/**
 * Returns whether a text is valid as the name of a frontend, backend or server. The length is
 * limited because HAProxy's runtime API aborts a command that is too long.
 */
export function isHaproxyIdentifier(text: string): boolean {
  return /^[A-Za-z0-9_.:-]{1,255}$/.test(text) && text !== '__proto__';
}

/**
 * Returns whether a `use_backend` option restricts anything. In a shared frontend, a rule that is
 * always true would capture the traffic of all apps.
 */
export function hasRestrictingCondition(option: string): boolean {
  const match = /^\s*(if|unless)\s+(\S.*)$/.exec(option);
  if (match === null) return false;
  const always =
    match[1] === 'if'
      ? /^(TRUE|!FALSE|{ always_true }|!{ always_false })$/
      : /^(FALSE|!TRUE|{ always_false }|!{ always_true })$/;
  const branches = (match[2] ?? '').trim().split(/\s+(?:or|\|\|)\s+/);
  if (match[1] === 'unless') return !branches.every((branch) => always.test(normalizeSpaces(branch)));
  return !branches.some((branch) => always.test(normalizeSpaces(branch)));
}

function normalizeSpaces(text: string): string {
  return text.replace(/\s+/g, ' ').replace(/!\s+/g, '!').trim();
}

/** Matches the `bind` addresses that include 127.0.0.1, whatever the line's options are. */
const INCLUDES_LOOPBACK = /^(?:ipv4@)?(?:\*|0\.0\.0\.0|127\.0\.0\.1|localhost|):[\d-]+$/;

/** The first and last port of one address in a `bind` line. */
type BindPortRange = readonly [first: number, last: number];

/**
 * Parses the ports in the arguments of a `bind` line, such as `*:2222`, `:::25,:::587 v4v6` or
 * `*:5000-5010 ssl …`. Returns an error message instead if the line cannot be served.
 */
export function parseBindPorts(text: string): BindPortRange[] | string {
  const fault = haproxyTextError(text);
  if (fault !== undefined) return fault;
  const ranges: BindPortRange[] = [];
  for (const address of (text.trim().split(/\s+/)[0] ?? '').split(',')) {
    // Socket paths and file descriptors are not accepted, because they could reach the node's
    // resources.
    const match = /^(?:ipv[46]@)?([^@/"'\\$]*):(\d{1,5})(?:-(\d{1,5}))?$/.exec(address);
    if (match === null) return `"${address}" is not of the form [address]:port[-port]`;
    const first = Number(match[2]);
    const last = Number(match[3] ?? match[2]);
    if (first < 1 || last > 65535 || last < first) return `"${address}" has an invalid port or port range`;
    for (const [port, owner] of nodePorts) {
      // Version 0.2.0 accepted this port, so only new commits are rejected for it, by
      // `validateHaproxyPart`.
      if (port === CONSUL_GRPC_PORT && !INCLUDES_LOOPBACK.test(address)) continue;
      if (port >= first && port <= last) return `port ${port} is reserved on the node for ${owner}`;
    }
    ranges.push([first, last]);
  }
  return ranges;
}
