import type { ProjectService } from '../../../compose/model.ts';
import { portInText } from '../proxy-labels.ts';
import type { NamedService } from '../services.ts';
import {
  isPlainPath,
  type LabelledRoute,
  type RouteRule,
  schemeRules,
  splitList,
  stripRule,
  unknownRule,
} from './route.ts';

const LABEL_PREFIX = 'com.github.nginx-proxy.nginx-proxy.';

/** These labels tune connections, which covey's proxy manages itself. */
const HANDLED_LABEL = /^(keepalive|http[23]\.enable|non-get-redirect|trust-default-cert)$/;

/** nginx-proxy reads passwords and further directives for each host from these directories. */
const HOST_FILES = /(^|\/)(htpasswd|vhost\.d)(\/|$)/;

/** Returns the routes in the variables for nginx-proxy. */
export function nginxProxyRoutes(services: readonly NamedService[]): LabelledRoute[] {
  const files = services
    .flatMap(([, { volumes }]) => volumes ?? [])
    .flatMap(({ target }) => (target && HOST_FILES.test(target) ? [unknownRule(target)] : []));
  return services.flatMap(([name, service]) =>
    routesOfService(name, service).map((route) => ({ ...route, rules: [...route.rules, ...files] })),
  );
}

function routesOfService(service: string, { environment, labels }: ProjectService): LabelledRoute[] {
  const variable = (name: string) => environment?.[name]?.trim() ?? '';
  const hosts = splitList(variable('VIRTUAL_HOST'));
  const hasManyPorts = variable('VIRTUAL_HOST_MULTIPORTS') !== '';
  // An unset variable leaves VIRTUAL_HOST empty, but the other rules still describe the service.
  if (environment?.VIRTUAL_HOST === undefined && !hasManyPorts) return [];
  const hasPattern = !isPlainPath(variable('VIRTUAL_PATH'));
  const path = hasPattern ? '' : variable('VIRTUAL_PATH');
  const destination = variable('VIRTUAL_DEST');
  const prefixes = destination === '/' ? [path] : [];
  const rules: RouteRule[] = [
    ...(hasManyPorts ? [unknownRule('VIRTUAL_HOST_MULTIPORTS')] : []),
    ...(hasPattern ? [unknownRule('VIRTUAL_PATH')] : []),
    // The proxy's own configuration defines which networks are internal.
    ...(['', 'external'].includes(variable('NETWORK_ACCESS'))
      ? []
      : [{ label: 'NETWORK_ACCESS', restricts: 'address' } as const]),
    ...Object.keys(labels ?? {})
      .filter(
        (label) => label.startsWith(LABEL_PREFIX) && !HANDLED_LABEL.test(label.slice(LABEL_PREFIX.length)),
      )
      .map(unknownRule),
    ...(destination === '' || destination === (path || '/')
      ? []
      : [stripRule('VIRTUAL_DEST', { prefixes, path, announces: false })]),
    ...schemeRules('VIRTUAL_PROTO', variable('VIRTUAL_PROTO').toLowerCase()),
  ];
  return (hosts.length > 0 && !hasManyPorts ? hosts : [undefined]).map((host) => ({
    label: 'VIRTUAL_PATH',
    host,
    path,
    isInexact: hasPattern || hasManyPorts,
    priority: path.length,
    service,
    port: hasManyPorts ? undefined : portInText(variable('VIRTUAL_PORT')),
    kind: 'site',
    rules,
  }));
}
