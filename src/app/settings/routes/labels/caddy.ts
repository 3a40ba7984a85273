import { portInText } from '../proxy-labels.ts';
import {
  isPlainPath,
  type LabelledRoute,
  type Labels,
  passwordRule,
  type RouteRule,
  schemeRules,
  splitList,
  stripRule,
} from './route.ts';

/** A label `caddy[_N].DIRECTIVE[.SUBDIRECTIVE…]`. */
interface CaddyLabel {
  label: string;
  value: string;
  /** The directive and its subdirectives, without the numbers that order or isolate them. */
  names: string[];
}

/** The labels of one service that share a prefix, and so form a site block. */
interface SiteBlock {
  service: string;
  prefix: string;
  addresses: { host: string | undefined; path: string; isInexact: boolean }[];
  upstreams: (Pick<LabelledRoute, 'path' | 'port' | 'rules' | 'isInexact'> & { labels: string[] })[];
  /** The rules of the directives that apply to the complete site. */
  rules: RouteRule[];
}

const UPSTREAMS = /\{\{\s*upstreams(?:\s+(https?|h2c))?(?:\s+(\d+))?\s*\}\}/;

/** Returns the routes in the labels for caddy-docker-proxy. */
export function caddyRoutes(services: ReadonlyMap<string, Labels>): LabelledRoute[] {
  const blocks = [...services].flatMap(([service, labels]) => {
    const prefixes = new Set(
      Object.keys(labels).flatMap((label) => /^caddy(?:_\d+)?(?=\.|$)/.exec(label) ?? []),
    );
    return [...prefixes].flatMap((prefix) => readSiteBlock(service, prefix, labels) ?? []);
  });
  // Any snippet of the project may be the imported one.
  const hasAddressRule = [...services.values()].some((labels) =>
    Object.entries(labels).some(
      ([label, value]) => label.startsWith('caddy') && opaqueRule({ label, value }).restricts === 'address',
    ),
  );
  const withSnippets = (rule: RouteRule): RouteRule =>
    hasAddressRule && /[._]import(_\d+)?$/.test(rule.label) ? { ...rule, restricts: 'address' } : rule;
  return blocks.flatMap((block) =>
    block.addresses.flatMap((address) => {
      // The blocks of all services with the same address are merged.
      const siteRules = blocks
        .filter(
          (other) => other === block || other.addresses.some(({ host }) => host && host === address.host),
        )
        .flatMap(({ rules }) => rules.map(withSnippets));
      const { service, prefix: label, upstreams } = block;
      const unproxied = { path: '', port: undefined, rules: [], isInexact: true };
      return (upstreams.length > 0 ? upstreams : [unproxied]).map(
        (upstream): LabelledRoute => ({
          label,
          host: address.host,
          path: upstream.path || address.path,
          isInexact: address.isInexact || upstream.isInexact,
          priority: upstream.path.length,
          service,
          port: upstream.port,
          kind: upstreams.length > 0 || block.rules.some(({ effect }) => !effect) ? 'site' : 'hidden',
          rules: [
            ...(address.isInexact || (address.path && upstream.path)
              ? [opaqueRule({ label, value: '' })]
              : []),
            ...withSinglePassword(siteRules),
            ...upstream.rules,
          ],
        }),
      );
    }),
  );
}

/** Returns undefined for a snippet and for the global options. A site's `import` is an unknown rule. */
function readSiteBlock(service: string, prefix: string, all: Labels): SiteBlock | undefined {
  const head = all[prefix]?.trim() ?? '';
  const labels = Object.entries(all)
    .filter(([label]) => label.startsWith(`${prefix}.`))
    .map(([label, value]): CaddyLabel => {
      const names = label.split('.').slice(1);
      return { label, value: value.trim(), names: names.map((name) => name.replace(/^\d+_|_\d+$/g, '')) };
    });
  const proxies = labels.filter(({ value }) => UPSTREAMS.test(value));
  if (head.startsWith('(') || (head === '' && proxies.length === 0)) return undefined;
  const upstreams = proxies.map((proxy) => readUpstream(proxy, all));
  const others = labels.filter(({ label }) => !upstreams.some((each) => each.labels.includes(label)));
  const addresses = head === '' ? [''] : splitList(head);
  return { service, prefix, addresses: addresses.map(readAddress), upstreams, rules: directiveRules(others) };
}

/** A port other than 80 or 443 may be a private one. */
function readAddress(text: string): SiteBlock['addresses'][number] {
  const [, host, port = '443', matcher = ''] = /^(?:https?:\/\/)?([^:/]*)(?::(\d+))?(.*)$/.exec(text) ?? [];
  const path = prefixOfMatcher(matcher);
  return {
    host: host?.toLowerCase() || undefined,
    path: path ?? '',
    isInexact: path === undefined || !['80', '443'].includes(port),
  };
}

/** Returns the prefix for a matcher such as `/api/*`, or undefined for any other kind of matcher. */
function prefixOfMatcher(matcher: string): string | undefined {
  const path = matcher.replace(/\*$/, '');
  return matcher === '' || (path !== matcher && isPlainPath(path)) ? path : undefined;
}

/** Only `reverse_proxy`, alone or directly inside `handle` or `handle_path`, is exact. */
function readUpstream(proxy: CaddyLabel, all: Labels): SiteBlock['upstreams'][number] {
  const { label, value, names } = proxy;
  const [template = '', scheme = '', written] = UPSTREAMS.exec(value) ?? [];
  const port = portInText(written ?? (scheme === 'https' ? '443' : '80'));
  const parent = label.slice(0, label.lastIndexOf('.'));
  const isNested = /^handle(_path)?\.reverse_proxy$/.test(names.join('.'));
  const matcher = value.slice(0, -template.length).trim();
  const path = prefixOfMatcher(isNested ? (all[parent]?.trim() ?? '') : matcher);
  const isPlain = value.endsWith(template) && (isNested ? matcher === '' : names.join() === 'reverse_proxy');
  if (!isPlain || path === undefined)
    return { path: '', port, isInexact: true, rules: [opaqueRule(proxy)], labels: [label] };
  const strips = names[0] === 'handle_path' && path.length > 1;
  const rules = [
    ...(strips ? [stripRule(parent, { prefixes: [path], path, announces: false })] : []),
    ...schemeRules(label, scheme),
  ];
  return { path, port, rules, labels: isNested ? [label, parent] : [label] };
}

const opaqueRule = ({ label, value }: Pick<CaddyLabel, 'label' | 'value'>): RouteRule => ({
  label,
  restricts: /(remote|client)_ip|\{remote/.test(`${label} ${value}`) ? 'address' : 'access',
});

function directiveRules(labels: readonly CaddyLabel[]): RouteRule[] {
  const isAuth = ({ names }: CaddyLabel) => /^basic_?auth$/.test(names[0] ?? '');
  const auth = labels.filter(isAuth);
  const accounts = auth.filter(({ names }) => names.length > 1);
  const directives = new Set(auth.map(({ label }) => label.split('.')[1]));
  const isForAllPaths = auth.every((each) => accounts.includes(each) || /^(\/?\*)?$/.test(each.value));
  const entries = accounts.map(({ names, value }) => `${names.slice(1).join(' ')}:${value}`);
  const passwords = [...directives].map((name) => {
    const label = `${auth[0]?.label.split('.')[0]}.${name}`;
    return passwordRule(label, isForAllPaths && directives.size === 1 ? entries : []);
  });
  return [...passwords, ...labels.filter((each) => !isAuth(each)).flatMap(otherDirectiveRules)];
}

/** Caddy would merge the accounts of several blocks, while two directives would each reject them. */
function withSinglePassword(rules: readonly RouteRule[]): RouteRule[] {
  const isPassword = ({ effect }: RouteRule) => effect?.kind === 'password';
  const distinct = [...new Map(rules.map((rule) => [JSON.stringify(rule), rule])).values()];
  if (distinct.filter(isPassword).length < 2) return distinct;
  return distinct.map((rule) => (isPassword(rule) ? { ...rule, effect: undefined } : rule));
}

function otherDirectiveRules(directive: CaddyLabel): RouteRule[] {
  const { label, value, names } = directive;
  const [name = ''] = names;
  // covey compresses responses, logs requests and obtains certificates itself.
  const isCertificate = name === 'tls' && (names.length === 1 ? value.includes('@') : names[1] === 'dns');
  if (name === 'encode' || name === 'log' || isCertificate) return [];
  const isOpen = /^(header|request_body|reverse_proxy\.(header_down|flush_interval|transport))(\.|$)/;
  return [isOpen.test(names.join('.')) ? { label, restricts: undefined } : opaqueRule(directive)];
}
