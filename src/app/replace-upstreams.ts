import { readCaddyfile } from '../render/caddyfile/app.ts';
import { type Directive, directive, type Word } from '../render/caddyfile/ast.ts';
import { printCaddyfile } from '../render/caddyfile/printer.ts';
import { withoutSnippets } from '../render/caddyfile/snippets.ts';
import { PROXY_DIRECTIVES, upstreamsOf } from './definition/sites.ts';

/**
 * Returns a container's short ID, which Docker resolves even after the container is renamed. An
 * alias cannot be added on a network that the container has already joined, and its address may be
 * reused by another container.
 */
export const upstreamName = (id: string): string => id.slice(0, 12);

/** Whether Caddy can resolve the short ID. Go's resolver rejects all-digit names (1 ID in 281). */
export const hasUpstreamName = (id: string): boolean => /\D/.test(upstreamName(id));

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

/**
 * Whether the upstreams can be replaced without any visible effect. They must use plain HTTP, which
 * ignores the upstream's host name, and the CADDYFILE must not name the containers elsewhere.
 */
export function canReplaceUpstreams(served: {
  caddyfile: string;
  ct: Readonly<Record<string, string>>;
}): boolean {
  if (!upstreamsOf(served).every(({ http }) => http)) return false;
  const names = Object.values(served.ct).map((name) => name.toLowerCase());
  try {
    const rewritten = withReplacedUpstreams(
      served.caddyfile,
      Object.fromEntries(names.map((name) => [name, ['x']])),
    );
    return !names.some((name) => rewritten.toLowerCase().includes(name));
  } catch {
    return false; // rendering reports the error
  }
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
