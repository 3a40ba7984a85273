import { z } from 'zod';
import type { ProjectModel } from '../compose/model.ts';
import { restrictionSchema, siteRouteSchema } from '../entrances/routes.ts';

/** The key under which `applySettings` stores the routes of an app's services in its model. */
export const ROUTES_KEY = 'x-covey-routes';

/** The environment variables in which a compose file can define routes. */
export const ROUTE_VARIABLES = ['CADDYFILE', 'HAPROXY'] as const;
export type RouteVariable = (typeof ROUTE_VARIABLES)[number];

/** Compose prints null for an empty list. */
const generatedSiteSchema = z.object({
  ...siteRouteSchema.omit({ service: true, on_host: true }).shape,
  restricted: z.array(z.string()).nullish(),
});

const serviceRoutesSchema = z.object({
  /** The generated routes, in the syntax of the variables. Containers never receive them. */
  CADDYFILE: z.string().optional(),
  HAPROXY: z.string().optional(),
  /** The same as data, with an entry for each container port of a site. Version 0.5.0 stored neither list. */
  sites: z.array(generatedSiteSchema).optional(),
  ports: z.array(z.object({ entry: z.string(), published: z.int(), target: z.int() })).optional(),
  /** The restrictions that proxy labels add to the generated sites. */
  restrictions: z.array(restrictionSchema).optional(),
  /** The variables of the service that are meant for the program in it, and not for covey. */
  ignored: z.array(z.enum(ROUTE_VARIABLES)).optional(),
  /** The `container_name` that became an alias. A hand-written CADDYFILE may refer to it. */
  alias: z.string().optional(),
  /** The ports of the node that the generated sites lead to, if the service is on the host network. */
  hostPorts: z.array(z.int()).optional(),
});
export type ServiceRoutes = z.output<typeof serviceRoutesSchema>;

/** By service. Compose prints null for an empty mapping. */
const modelRoutesSchema = z.record(z.string(), serviceRoutesSchema).nullish();

/** Returns the routes that `applySettings` has stored in a model, by service. */
export const generatedRoutesOf = (model: ProjectModel): Record<string, ServiceRoutes> =>
  modelRoutesSchema.safeParse(model[ROUTES_KEY]).data ?? {};

/** Returns the value of a service's variable, or undefined if it is empty or not meant for covey. */
export function writtenRoutesOf(
  model: ProjectModel,
  service: string,
  variable: RouteVariable,
): string | undefined {
  const text = model.services[service]?.environment?.[variable];
  return text?.trim() && !generatedRoutesOf(model)[service]?.ignored?.includes(variable) ? text : undefined;
}

/** Returns a service's routes of one kind: first the hand-written ones, then the generated ones. */
export function routeTextsOf(model: ProjectModel, service: string, variable: RouteVariable): string[] {
  const texts = [writtenRoutesOf(model, service, variable), generatedRoutesOf(model)[service]?.[variable]];
  return texts.filter((text) => text !== undefined);
}

/** Maps each `container_name` that became an alias to its service. */
export function servicesByAlias(model: ProjectModel): Map<string, string> {
  const routes = Object.entries(generatedRoutesOf(model));
  return new Map(routes.flatMap(([service, { alias }]) => (alias === undefined ? [] : [[alias, service]])));
}

/** Returns the ports of the node on which a service with the host network serves domains. */
export const hostSitePortsOf = (model: ProjectModel, service: string): number[] =>
  generatedRoutesOf(model)[service]?.hostPorts ?? [];
