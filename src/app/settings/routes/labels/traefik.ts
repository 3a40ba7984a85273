import { portInText } from '../proxy-labels.ts';
import {
  allowRule,
  isFalse,
  type LabelledRoute,
  type Labels,
  passwordRule,
  type RouteRule,
  schemeRules,
  splitList,
  stripRule,
  unknownRule,
} from './route.ts';
import { parseTraefikRule } from './traefik-rule.ts';
import { isVersion1Label, traefik1Routes, unknownEntryPoints } from './traefik-v1.ts';

/** A label of the form `traefik.PROTOCOL.SECTION.NAME.OPTION`. The parts are in lower case. */
interface Option {
  /** The compose service that has the label. */
  owner: string;
  label: string;
  value: string;
  protocol: string;
  section: string;
  name: string;
  option: string;
}

const OPTION_LABEL = /^traefik\.(http|tcp|udp)\.(routers|services|middlewares)\.([^.]+)\.(.+)$/;

/** These labels only tell Traefik how to find the container. */
const PROVIDER_LABEL = /^traefik\.(enable|(docker|swarm)\.(network|lbswarm|allownonrunning))$/i;

/** covey obtains the certificates and writes the logs itself. */
const HANDLED_ROUTER_OPTION =
  /^(rule|rulesyntax|service|priority|middlewares|entrypoints|tls|tls\.certresolver|tls\.domains\[.*|observability\..*)$/;

/** Each covey site compresses responses and redirects to HTTPS. A realm only titles a prompt. */
const HANDLED_MIDDLEWARE_OPTION =
  /^(compress(\..*)?=.*|redirectscheme\.(scheme=https|permanent=.*|port=443)|basicauth\.(realm=.*|removeheader=false))$/;

/** These middlewares change requests or responses, but admit every client. */
const OPEN_MIDDLEWARE =
  /^(buffering|circuitbreaker|contenttype|errors|grpcweb|inflightreq|ratelimit|redirectscheme|retry|stripprefix|stripprefixregex|headers\.(?!allowedhosts|customrequestheaders)\w+)(\.|$)/;

/** The middlewares of an entry point, as a flag or a variable. Those of plain HTTP are redirects. */
const ENTRY_POINT_MIDDLEWARES =
  /(entrypoints[._](?!(?:web|http)[._])[\w-]+[._]http[._]middlewares)[= ](\S+)/gi;

/**
 * Returns the routes in the labels for Traefik. A router can refer to the labels of any service.
 * @param configuration the commands and variables of the project, which may include a Traefik
 */
export function traefikRoutes(services: ReadonlyMap<string, Labels>, configuration: string): LabelledRoute[] {
  const options = [...services].flatMap(([owner, labels]) =>
    Object.entries(labels).flatMap(([label, value]): Option[] => {
      const [, protocol, section = '', name = '', option = ''] = OPTION_LABEL.exec(label.toLowerCase()) ?? [];
      return protocol ? [{ owner, label, value: value.trim(), protocol, section, name, option }] : [];
    }),
  );
  const shared = [...configuration.matchAll(ENTRY_POINT_MIDDLEWARES)].flatMap(
    ([, label = '', value = '']) => {
      const list = { owner: '', label, value, protocol: 'http', section: '', name: '', option: '' };
      return middlewareRules(options, list, '', []);
    },
  );
  const all = [...services].flatMap(([owner, labels]): LabelledRoute[] => {
    const own = options.filter((each) => each.owner === owner && each.section === 'routers');
    const routers = [...Map.groupBy(own, ({ protocol, name }) => `${protocol}.${name}`).values()];
    const unknown = Object.keys(labels).filter(isUnknownLabel).map(unknownRule);
    const routes = [
      ...routers
        .filter((router) => !isOnlyForPlainHttp(router, routers, options))
        .flatMap((router) => routesOfRouter(router, options)),
      ...traefik1Routes(owner, labels),
    ];
    const fallback = { label: '', host: undefined, path: '', priority: 0, service: owner, port: undefined };
    if (routes.length === 0 && unknown.length > 0) return [{ ...fallback, kind: 'hidden', rules: unknown }];
    return routes.map((route) => ({
      ...route,
      kind: route.kind === 'site' && isDisabledForTraefik(labels) ? 'hidden' : route.kind,
      rules: [...(route.kind === 'tcp' ? [] : shared), ...route.rules, ...unknown],
    }));
  });
  // A container without a router gets a default one, whose host is in Traefik's configuration.
  const unrouted = options.filter(
    ({ owner, protocol, section }) =>
      protocol === 'http' && section === 'services' && !all.some(({ service }) => service === owner),
  );
  const firsts = [...Map.groupBy(unrouted, ({ owner }) => owner).values()].map((own) => own.slice(0, 1));
  const defaults = firsts.flatMap((first) => routesOfRouter(first, options));
  return [...all, ...defaults];
}

export const isDisabledForTraefik = (labels: Labels): boolean =>
  Object.entries(labels).some(([label, value]) => label.toLowerCase() === 'traefik.enable' && isFalse(value));

const isUnknownLabel = (label: string): boolean =>
  /^traefik\./i.test(label) &&
  !PROVIDER_LABEL.test(label) &&
  !OPTION_LABEL.test(label.toLowerCase()) &&
  !isVersion1Label(label);

const optionOf = (options: readonly Option[], name: string): Option | undefined =>
  options.find(({ option }) => option === name);

/** Returns the labels of the middleware or service that a router names. Other providers have none. */
function definitionOf(all: readonly Option[], from: Option, section: string, reference: string): Option[] {
  const name = reference.toLowerCase().replace(/@(docker|swarm)$/, '');
  return all.filter(
    (each) => each.protocol === from.protocol && each.section === section && each.name === name,
  );
}

/** Whether a router only handles the HTTP requests that covey redirects to HTTPS. */
function isOnlyForPlainHttp(
  router: readonly Option[],
  routers: readonly (readonly Option[])[],
  all: readonly Option[],
): boolean {
  const isPlain = (each: readonly Option[]) =>
    /^(web|http)$/i.test(optionOf(each, 'entrypoints')?.value ?? '');
  if (!isPlain(router)) return false;
  const rule = optionOf(router, 'rule')?.value;
  const list = optionOf(router, 'middlewares');
  const rules = list ? middlewareRules(all, list, '', []) : [];
  // A middleware that is defined elsewhere is assumed to be the redirect, if the router has a twin.
  const isUndefined = ({ label }: RouteRule) => label.startsWith(`${list?.label}=`);
  const hasTwin = routers.some((other) => !isPlain(other) && optionOf(other, 'rule')?.value === rule);
  if (hasTwin) return rules.every(isUndefined);
  const redirects = (name: string) =>
    list && optionOf(definitionOf(all, list, 'middlewares', name), 'redirectscheme.scheme');
  return rules.length === 0 && splitList(list?.value).some(redirects);
}

function routesOfRouter(router: readonly Option[], all: readonly Option[]): LabelledRoute[] {
  const [first] = router;
  if (first === undefined) return [];
  const isHttp = first.protocol === 'http';
  const rule = optionOf(router, 'rule');
  const { label } = rule ?? first;
  const entryPoints = optionOf(router, 'entrypoints');
  const hidden = entryPoints ? unknownEntryPoints(entryPoints.label, entryPoints.value) : [];
  const middlewares = optionOf(router, 'middlewares');
  const { rules: upstreamRules, ...upstream } = upstreamOf(first, optionOf(router, 'service'), all);
  const others = router.filter(
    ({ section, option, value }) =>
      section === 'routers' &&
      !HANDLED_ROUTER_OPTION.test(option) &&
      `${option}=${value}` !== 'tls.options=default',
  );
  const terms = rule ? parseTraefikRule(rule.value) : [{ host: undefined, path: '', isInexact: !isHttp }];
  const condition: RouteRule = {
    label,
    restricts: /clientip/i.test(rule?.value ?? '') ? 'address' : 'access',
  };
  return terms.map((term) => ({
    ...term,
    ...upstream,
    ...(!isHttp && { kind: 'tcp' }),
    label,
    isInexact: term.isInexact || hidden.length > 0,
    priority: Number(optionOf(router, 'priority')?.value) || (rule?.value.length ?? 0),
    rules: [
      ...(term.isInexact ? [condition] : []),
      ...hidden,
      ...others.map((each) => unknownRule(each.label)),
      ...(middlewares ? middlewareRules(all, middlewares, term.path, []) : []),
      ...upstreamRules,
    ],
  }));
}

/** Traefik serves its dashboard on this port if it is configured to be insecure. */
const DASHBOARD_PORT = 8080;

function upstreamOf(
  router: Option,
  named: Option | undefined,
  all: readonly Option[],
): Pick<LabelledRoute, 'service' | 'port' | 'kind' | 'rules'> {
  const { owner, protocol } = router;
  if (named?.value.endsWith('@internal')) {
    const port = named.value === 'noop@internal' ? undefined : DASHBOARD_PORT;
    return { service: owner, port, kind: 'hidden', rules: [] };
  }
  const own = all.filter(
    (each) => each.owner === owner && each.protocol === protocol && each.section === 'services',
  );
  const matching = definitionOf(all, router, 'services', named?.value ?? router.name);
  const isOnlyOne = new Set(own.map(({ name }) => name)).size === 1;
  const ownMatching = matching.filter((each) => own.includes(each));
  const candidates = [ownMatching, named ? matching : [], isOnlyOne ? own : []];
  const definition = candidates.find((each) => each.length > 0) ?? [];
  const isElsewhere = named !== undefined && matching.length === 0 && /@(?!docker$|swarm$)/.test(named.value);
  return {
    service: definition[0]?.owner ?? owner,
    port: portInText(optionOf(definition, 'loadbalancer.server.port')?.value),
    kind: 'site',
    rules: [...(isElsewhere ? [unknownRule(named.label)] : []), ...definition.flatMap(serviceRules)],
  };
}

function serviceRules({ label, option, value }: Option): RouteRule[] {
  if (option === 'loadbalancer.server.scheme') return schemeRules(label, value.toLowerCase());
  // covey checks the health of containers itself.
  if (/^loadbalancer\.(server\.port$|healthcheck\.)/.test(option)) return [];
  if (option === 'loadbalancer.passhostheader' && !isFalse(value)) return [];
  return [/^loadbalancer\./.test(option) ? { label, restricts: undefined } : unknownRule(label)];
}

/** Chains can repeat each other, so their depth is limited. */
const MAX_CHAIN_DEPTH = 4;

/**
 * Returns the rules of the middlewares that a router or a chain lists, in order.
 * @param chains the labels of the chains that have led to this list
 */
function middlewareRules(
  all: readonly Option[],
  list: Option,
  path: string,
  chains: readonly string[],
): RouteRule[] {
  return [...new Set(splitList(list.value))].flatMap((reference) => {
    const labels = definitionOf(all, list, 'middlewares', reference);
    const definition = [...new Map(labels.map((each) => [each.option, each])).values()];
    const isAmbiguous = labels.some(({ option, value }) => optionOf(definition, option)?.value !== value);
    const isTooDeep = chains.includes(list.label) || chains.length > MAX_CHAIN_DEPTH;
    if (definition.length === 0 || isAmbiguous || isTooDeep)
      return [unknownRule(`${list.label}=${reference}`)];
    return definition.flatMap((each) =>
      each.option === 'chain.middlewares'
        ? middlewareRules(all, each, path, [...chains, list.label])
        : middlewareOptionRules(each, definition, path),
    );
  });
}

function middlewareOptionRules(
  { label, option, value }: Option,
  definition: readonly Option[],
  path: string,
): RouteRule[] {
  if (HANDLED_MIDDLEWARE_OPTION.test(`${option}=${value.toLowerCase()}`)) return [];
  if (option === 'basicauth.users') return [passwordRule(label, splitList(value))];
  if (option === 'stripprefix.prefixes')
    return [stripRule(label, { prefixes: splitList(value), path, announces: true })];
  if (/^ip(allow|white)list\.sourcerange/.test(option)) {
    // With a strategy, Traefik reads the address from X-Forwarded-For, and not from the connection.
    if (definition.some((each) => each.option.includes('.ipstrategy.'))) return [unknownRule(label)];
    return [option.endsWith('range') ? allowRule(label, value) : { label, restricts: 'address' }];
  }
  return [OPEN_MIDDLEWARE.test(option) ? { label, restricts: undefined } : unknownRule(label)];
}
