import { parseProjectModel } from '../../src/app/compose/model.ts';
import { validateRelease } from '../../src/app/definition/describe.ts';
import { applySettings } from '../../src/app/settings/apply.ts';
import { parseDomain } from '../../src/app/settings/domain.ts';
import {
  type AppSettings,
  appSettingsSchema,
  type ReleaseSettings,
} from '../../src/app/settings/settings.ts';
import { appSummarySchema, SUMMARY_KEY } from '../../src/app/settings/summary.ts';
import { unescapeDollars } from '../../src/docker/compose/model.ts';

export const APP_ROOT = '/deploy/shop';
export const VOLUME_DRIVER = 'anybox/buttervolume:latest';

/** Expands `[[IP:]HOST_PORT:]PORT[/PROTOCOL]` as `docker compose config` does. */
export const publish = (...mappings: string[]) => ({
  ports: mappings.map((mapping) => {
    const [, ip, published, target, protocol = 'tcp'] =
      /^(?:(?:(.+):)?(\d+):)?(\d+)(?:\/(\w+))?$/.exec(mapping) ?? [];
    return { target: Number(target), protocol, ...(published && { published }), ...(ip && { host_ip: ip }) };
  }),
});

export interface RoutedAppOptions {
  domains?: readonly string[];
  settings?: Partial<AppSettings>;
  /** The other top-level keys of the model. */
  top?: Record<string, unknown>;
  project?: string;
  owner?: string;
  context?: Pick<ReleaseSettings, 'protectedSites' | 'isDefaultDomainNew'>;
}

/** Applies settings to a model with these services, and validates the result as a node does. */
export function routeApp(
  services: Record<string, object>,
  { domains = [], settings, top, project = 'shop', owner, context }: RoutedAppOptions = {},
) {
  const entries = Object.entries(services).map(([name, service]) => [
    name,
    {
      image: `example/${name}:1`,
      ...(!('network_mode' in service) && { networks: { default: null } }),
      ...service,
    },
  ]);
  const networks = { default: { name: `${project}_default` }, ...Object(top?.networks) };
  const escaped = applySettings(
    { name: project, ...top, services: Object.fromEntries(entries), networks },
    {
      app: project,
      project,
      root: APP_ROOT,
      driver: VOLUME_DRIVER,
      mounts: new Map(),
      settings: appSettingsSchema.parse({
        domains: domains.map(parseDomain),
        own_proxy_network: true,
        ...settings,
      }),
      ...(owner && { owner }),
      ...context,
    },
  );
  const model = parseProjectModel(unescapeDollars(escaped));
  const source = { config: model, project, commit: 'c', driver: VOLUME_DRIVER, hasUpdateScript: false };
  return {
    escaped,
    model,
    summary: appSummarySchema.parse(model[SUMMARY_KEY]),
    ...validateRelease(source, project),
  };
}

/** Returns the `haproxy` of a record with a generated entry for one port. */
export const generatedHaproxy = (project: string, port: number) =>
  routeApp({ web: publish(`${port}:${port}`) }, { project }).release?.haproxy ?? {};
