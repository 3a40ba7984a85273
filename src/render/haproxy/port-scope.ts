// Finds the frontends, backends and ports of an app that a rule for one port affects.
import { parseBindPorts } from './line.ts';
import {
  frontendBinds,
  type HaproxyBackend,
  type HaproxyDefinition,
  type HaproxyEntry,
  type HaproxyFrontend,
} from './sections.ts';

/** Admits only some clients to a port. `from` has addresses, networks and names of address lists. */
export interface PortRule {
  readonly port: number;
  readonly from: readonly string[];
}

/** An app's own ports, and the rules for them. */
export interface AppPorts {
  readonly haproxy?: HaproxyDefinition;
  readonly portRules?: readonly PortRule[] | undefined;
  /** The entries of `haproxy` that covey has generated from `ports`. */
  readonly published?: readonly string[] | undefined;
}

type PortRange = readonly [first: number, last: number];

/** Returns the ports on which an entry's own frontend listens. */
export const boundPortRanges = ({
  frontend,
}: {
  frontend?: Partial<HaproxyFrontend> | undefined;
}): PortRange[] =>
  frontendBinds(frontend ?? {}).flatMap((bind) => {
    const ranges = parseBindPorts(bind);
    return typeof ranges === 'string' ? [] : ranges;
  });

export const entryListensOn = (entry: HaproxyEntry, port: number): boolean =>
  boundPortRanges(entry).some(([first, last]) => first <= port && port <= last);

export const appListensOn = ({ haproxy = {} }: AppPorts, port: number): boolean =>
  Object.values(haproxy).some((entry) => entryListensOn(entry, port));

/** The parts of an app's HAPROXY that a rule for one port affects. */
export interface PortScope {
  /** The port, followed by the `peer_port`s through which other nodes forward its clients. */
  readonly ports: readonly number[];
  readonly backends: readonly { readonly key: string; readonly backend: HaproxyBackend }[];
}

/** Returns undefined if none of the app's frontends listens on the port. */
export function portScopeOf(definition: HaproxyDefinition, port: number): PortScope | undefined {
  const all = Object.entries(definition)
    .filter(([, entry]) => entryListensOn(entry, port))
    .flatMap(([key, { backends }]) => backends.map((backend) => ({ key, backend })));
  if (all.length === 0) return undefined;
  // A frontend with several ports usually has a backend for each. Otherwise any backend may serve the port.
  const own = all.filter(({ backend }) => backend.peer_port === port);
  const backends = own.length > 0 ? own : all;
  const peerPorts = backends.flatMap(({ backend }) => backend.peer_port ?? []);
  return { ports: [...new Set([port, ...peerPorts])], backends };
}

/** Returns the rules for the ports on which the app listens. */
export const scopedRulesOf = ({ portRules = [], haproxy = {} }: AppPorts): (PortRule & PortScope)[] =>
  portRules.flatMap((rule) => {
    const scope = portScopeOf(haproxy, rule.port);
    return scope ? [{ ...rule, ...scope }] : [];
  });

/** Whether one of the app's frontends listens on the port and checks its clients. */
export const isProtectedPort = (app: AppPorts, port: number): boolean =>
  scopedRulesOf(app).some(({ ports }) => ports.includes(port)) && appListensOn(app, port);

/** Whether covey has generated a backend from `ports`. A handwritten HAPROXY can add others to its entry. */
export const isPublishedBackend = ({ published }: AppPorts, key: string, { name }: HaproxyBackend): boolean =>
  name === key && (published?.includes(key) ?? false);
