// The names under which HAProxy lists an app's frontends and backends. An invalid HAPROXY has none.
import { unlessInvalid } from '../../lib/errors.ts';
import { readHaproxy } from './checks.ts';
import { boundPortRanges, entryListensOn, portScopeOf } from './port-scope.ts';
import { backendName, frontendName, type HaproxyDefinition } from './sections.ts';

const definitionOf = (haproxy: unknown): HaproxyDefinition => unlessInvalid(() => readHaproxy(haproxy)) ?? {};

interface PortFrontend {
  frontend: string;
  /** The port, followed by its `peer_port`s. */
  ports: readonly number[];
  hasOtherPorts: boolean;
}

/**
 * Returns the frontends that listen on a port or on one of its `peer_port`s.
 * @param haproxy the field of the app's record
 */
export function frontendsOfPort(haproxy: unknown, port: number): PortFrontend[] {
  const definition = definitionOf(haproxy);
  const ports = portScopeOf(definition, port)?.ports ?? [];
  return Object.entries(definition)
    .filter(([, entry]) => ports.some((each) => entryListensOn(entry, each)))
    .map(([key, entry]) => ({
      frontend: frontendName(key, false),
      ports,
      hasOtherPorts: boundPortRanges(entry).some(([first, last]) => first < last || !ports.includes(first)),
    }));
}

/** Returns the name of each backend of a renamed app, with the name that it had in the former project. */
export function renamedBackendsOf(
  haproxy: unknown,
  project: string,
  former: string,
): { current: string; before: string }[] {
  return Object.entries(definitionOf(haproxy)).flatMap(([key, { backends }]) =>
    backends.map((backend) => {
      const current = backendName(key, backend, false);
      // A backend is named after its container by default, and after the project for a published port.
      const hasProject = backend.name === undefined || backend.name.startsWith(`${project}-port-`);
      const before = hasProject ? current.replace(`backend-${project}-`, `backend-${former}-`) : current;
      return { current, before };
    }),
  );
}
