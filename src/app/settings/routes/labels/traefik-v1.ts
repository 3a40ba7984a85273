import { portInText } from '../proxy-labels.ts';
import {
  allowRule,
  isFalse,
  isPlainPath,
  type LabelledRoute,
  type Labels,
  passwordRule,
  type RouteRule,
  schemeRules,
  splitList,
  stripRule,
  unknownRule,
} from './route.ts';

/** The optional first part is the name of a segment, of which a container can have several. */
const VERSION_1_LABEL =
  /^traefik\.(?:(?!frontend\.|backend\.)([^.]+)\.)?((?:frontend|backend)(?:\..+)?|port|protocol|weight)$/;

const HANDLED_OPTION =
  /^((port|weight|backend|frontend\.(rule|priority|redirect\.permanent))=.*|frontend\.(redirect\.entrypoint=https|headers\.sslredirect=true))$/;

const PUBLIC_ENTRY_POINT = /^(web|http|https|web-?secure)$/i;

interface Option {
  label: string;
  value: string;
}

export const isVersion1Label = (label: string): boolean => VERSION_1_LABEL.test(label.toLowerCase());

/** Returns rules for a list without a usual public entry point. Another one may be a private port. */
export function unknownEntryPoints(label: string, list: string): RouteRule[] {
  const names = splitList(list);
  // Plain HTTP beside an unknown entry point may be only the redirect to it.
  const isPublic = names.every((name) => PUBLIC_ENTRY_POINT.test(name)) || names.some(isSecureEntryPoint);
  return isPublic ? [] : [unknownRule(`${label}=${names.join(',')}`)];
}

const isSecureEntryPoint = (name: string): boolean => /^(https|web-?secure)$/i.test(name);

/** Returns the routes in a service's labels for Traefik 1. */
export function traefik1Routes(service: string, labels: Labels): LabelledRoute[] {
  const all = Object.entries(labels).flatMap(([label, value]) => {
    const [, segment = '', option] = VERSION_1_LABEL.exec(label.toLowerCase()) ?? [];
    return option === undefined ? [] : [{ segment, option, label, value: value.trim() }];
  });
  const named = new Set(all.map(({ segment }) => segment).filter(Boolean));
  const hasOwnRule = all.some(({ segment, option }) => segment === '' && option === 'frontend.rule');
  const segments = [...(hasOwnRule || (all.length > 0 && named.size === 0) ? [''] : []), ...named];
  return segments.flatMap((name) => {
    // The labels without a segment are the defaults of each segment.
    const own = ['', name].flatMap((each) => all.filter(({ segment }) => segment === each));
    return routesOfSegment(service, new Map(own.map((each) => [each.option, each])));
  });
}

function routesOfSegment(service: string, options: ReadonlyMap<string, Option>): LabelledRoute[] {
  const { label = '', value: rule = '' } = options.get('frontend.rule') ?? {};
  const matchers = rule
    .split(';')
    .filter((text) => text.trim() !== '')
    .map((text) => {
      const [name = '', list] = text.split(/:(.*)/s);
      return { name: name.trim().toLowerCase(), values: splitList(list) };
    });
  const host = matchers.find(({ name }) => name === 'host');
  const prefix = matchers.find(
    ({ name, values }) => /^pathprefix(strip)?$/.test(name) && values.every(isPlainPath),
  );
  const isInexact = matchers.some((each) => (each !== host && each !== prefix) || each.values.length === 0);
  const rules = [...options].flatMap(([option, each]) => optionRules(option, each));
  return (host?.values.length ? host.values : [undefined]).flatMap((name) =>
    (prefix?.values.length ? prefix.values : ['']).map((path) => ({
      label,
      host: name,
      path,
      isInexact,
      priority: Number(options.get('frontend.priority')?.value) || rule.length,
      service,
      port: portInText(options.get('port')?.value),
      kind: 'site',
      rules: [
        ...(isInexact ? [unknownRule(label)] : []),
        ...rules,
        ...(prefix?.name === 'pathprefixstrip' && path !== '/'
          ? [stripRule(label, { prefixes: [path], path, announces: true })]
          : []),
      ],
    })),
  );
}

function optionRules(option: string, { label, value }: Option): RouteRule[] {
  if (HANDLED_OPTION.test(`${option}=${value.toLowerCase()}`)) return [];
  if (option === 'frontend.passhostheader') return isFalse(value) ? [{ label, restricts: undefined }] : [];
  if (option === 'frontend.entrypoints') return unknownEntryPoints(label, value);
  if (option === 'protocol') return schemeRules(label, value.toLowerCase());
  if (/^frontend\.auth\.basic(\.users)?$/.test(option)) return [passwordRule(label, splitList(value))];
  if (/^frontend\.whitelist\.?sourcerange$/.test(option)) return [allowRule(label, value)];
  const isOpen = /^(backend\.|frontend\.(errors|ratelimit|headers\.(?!allowedhosts|customrequestheaders)))/;
  return [isOpen.test(option) ? { label, restricts: undefined } : unknownRule(label)];
}
