// The changes that covey makes to the text of an app's CADDYFILE before it renders it.
import { unlessInvalid } from '../../lib/errors.ts';
import { readCaddyfile } from './app.ts';
import { type Directive, directive, type Word } from './ast.ts';
import { renameLoggers } from './loggers.ts';
import { printCaddyfile } from './printer.ts';
import { renameSnippets, withoutSnippets } from './snippets.ts';
import { PROXY_DIRECTIVES } from './upstreams.ts';

/**
 * Joins the CADDYFILEs of several services into one text for the record. A single file is returned
 * unchanged. Several files are converted to Caddy 2, because each can have its own syntax, its own
 * snippets and loggers, and a single site without braces.
 * @throws CoveyError `invalid` like `readCaddyfile`, and if two files have the same address
 * (positions then refer to the joined text)
 */
export function joinCaddyfiles(texts: readonly string[]): string {
  const [only, ...more] = texts.filter((text) => text.trim() !== '');
  if (only === undefined) return '';
  if (more.length === 0) return only;
  const files = [only, ...more].map((text, index) => {
    const rename = (name: string) => `${name}-${index + 1}`;
    return renameLoggers(renameSnippets(readCaddyfile(text), rename), rename);
  });
  const joined = `# caddy v2\n${printCaddyfile({
    snippets: files.flatMap(({ snippets }) => snippets),
    sites: files.flatMap(({ sites }) => sites),
  })}`;
  readCaddyfile(joined);
  return joined;
}

/** Returns a CADDYFILE in the syntax of Caddy 2, or undefined if it is invalid. */
export const toCaddy2 = (text: string): string | undefined =>
  unlessInvalid(() => printCaddyfile(readCaddyfile(text)));

/**
 * Maps a container name to the hosts that replace it. Keys are lower case, as hosts ignore case.
 */
type Replacements = Readonly<Record<string, readonly string[]>>;

/**
 * Returns the CADDYFILE with its upstreams replaced.
 * @param directiveNames the directives in which upstreams are replaced
 * @throws CoveyError `invalid`
 */
export function withReplacedUpstreams(
  caddyfile: string,
  names: Replacements,
  directiveNames = PROXY_DIRECTIVES,
): string {
  const file = withoutSnippets(readCaddyfile(caddyfile));
  // A file with only the header comment would be rejected for having no sites.
  if (file.sites.length === 0) return '';
  const replaced = (directives: readonly Directive[]) =>
    directives.map((each) => replaceIn(each, names, directiveNames));
  const text = printCaddyfile({
    ...file,
    sites: file.sites.map((site) => ({ ...site, directives: replaced(site.directives) })),
  });
  return `# caddy v2\n${text}`;
}

/**
 * Returns the CADDYFILE with the app's service names replaced by their container names. Other apps
 * on the shared network may have services with the same names.
 * @param containers service -> container
 * @throws CoveyError `invalid`
 */
export function withOwnContainers(caddyfile: string, containers: Readonly<Record<string, string>>): string {
  const names = Object.entries(containers).map(([service, container]) => [
    service.toLowerCase(),
    [container],
  ]);
  const directiveNames = [...PROXY_DIRECTIVES, 'forward_auth'];
  const text = withReplacedUpstreams(caddyfile, Object.fromEntries(names), directiveNames);
  return text === withReplacedUpstreams(caddyfile, {}, directiveNames) ? caddyfile : text;
}

/** Whether a valid CADDYFILE names these containers only as upstreams, which can be replaced. */
export function namesOnlyAsUpstreams(caddyfile: string, containers: readonly string[]): boolean {
  const names = containers.map((name) => name.toLowerCase());
  const replacements = Object.fromEntries(names.map((name) => [name, ['x']]));
  const rewritten = unlessInvalid(() => withReplacedUpstreams(caddyfile, replacements))?.toLowerCase();
  return rewritten !== undefined && !names.some((name) => rewritten.includes(name));
}

function replaceIn(item: Directive, names: Replacements, directiveNames: readonly string[]): Directive {
  const { block } = item;
  const within = (each: Directive) => replaceIn(each, names, directiveNames);
  if (!directiveNames.includes(item.name.text))
    return block === undefined ? item : { ...item, block: block.map(within) };
  const hosts = (words: readonly Word[]) => words.flatMap((each) => replaceHost(each, names));
  const args = hosts(item.args);
  const lines = block?.map((line) =>
    line.name.text === 'to' ? { ...line, args: hosts(line.args) } : within(line),
  );
  const count = (of: readonly Directive[]) => of.reduce((sum, line) => sum + line.args.length, 0);
  const hasMoreUpstreams = args.length + count(lines ?? []) > item.args.length + count(block ?? []);
  const addsRetries = hasMoreUpstreams && !block?.some(({ name }) => /^lb_(?:retr|try_)/.test(name.text));
  const all = [...(addsRetries ? RETRY_DIRECTIVES : []), ...(lines ?? [])];
  return { ...item, args, ...((block || addsRetries) && { block: all }) };
}

/**
 * Makes Caddy try another container immediately if one has just stopped. It applies unless the app
 * configures its own retries. Caddy chooses at random, so there are many more tries than
 * containers. `lb_try_duration` would cut them short.
 *
 * Caddy does not retry a request that a container accepted without responding, because that request
 * could crash one container after another. It does not avoid that container either
 * (`fail_duration`): nginx deliberately leaves some requests without a response (444), and would
 * soon receive no requests at all.
 */
const RETRY_DIRECTIVES: readonly Directive[] = [
  directive(['lb_retries', '20']),
  directive(['lb_retry_match'], [directive(['not', 'path', '*'])]),
];

function replaceHost(word: Word, names: Replacements): Word[] {
  const [, scheme = '', host = '', port = ''] =
    /^(\w+:\/\/)?([^/:{}@*]+)(:[\d-]+)?\/?$/.exec(word.text) ?? [];
  const found = names[host.toLowerCase()];
  return found === undefined ? [word] : found.map((name) => ({ ...word, text: `${scheme}${name}${port}` }));
}

/** A line of a CADDYFILE that lists upstreams, in the syntax of Caddy 1 or 2. */
const UPSTREAM_LINE =
  /^([ \t]*(?:reverse_proxy|php_fastcgi|forward_auth|to|proxy|fastcgi|upstream)[ \t])(.*)$/gm;

/** Returns the words in the upstreams of a CADDYFILE that need not be valid. */
export const upstreamWordsIn = (caddyfile: string): string[] =>
  [...caddyfile.matchAll(UPSTREAM_LINE)].flatMap(([, , list = '']) => list.split(/[\s:/]+/));

/** Changes the address of each upstream, and leaves the rest of the text as it is written. */
export const mapUpstreamAddresses = (caddyfile: string, change: (address: string) => string): string =>
  caddyfile.replace(
    UPSTREAM_LINE,
    (_, name: string, list: string) =>
      name + list.replace(/(?<!\S)[^\s/@]\S*/g, (address) => change(address)),
  );
