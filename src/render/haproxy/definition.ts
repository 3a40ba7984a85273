import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { readYaml } from '../yaml.ts';
import { faultOfLine, faultOfText, hasCondition, isIdentifier, readBind } from './line.ts';
import { judge } from './safe.ts';
import {
  type HaproxyBackend,
  type HaproxyDefinition,
  type HaproxyEntry,
  type HaproxyFrontend,
  type HaproxyOwner,
  type HaproxyPart,
  isBuiltIn,
} from './sections.ts';

const line = z.string().superRefine((text, context) => report(faultOfLine(text), context));
const text = z.string().superRefine((value, context) => report(faultOfText(value), context));
const bind = z.string().superRefine((value, context) => {
  const ranges = readBind(value);
  report(typeof ranges === 'string' ? ranges : undefined, context);
});
const port = z.preprocess(
  (value) => (typeof value === 'string' && /^\d{1,5}$/.test(value) ? Number(value) : value),
  z
    .number({ error: 'must be a port from 1 to 65535' })
    .refine(
      (value) => Number.isInteger(value) && value > 0 && value < 65536,
      'must be a port from 1 to 65535',
    ),
);
const name = z
  .string()
  .refine(
    isIdentifier,
    'a name must have 1 to 255 characters and contain only letters, digits, "-", "_", "." and ":"',
  );
// YAML takes a name of digits for a number
const identifier = z.preprocess((value) => (typeof value === 'number' ? String(value) : value), name);

/**
 * YAML leaves null where a key has no value; for all optional keys that, and an empty string, mean
 * "not there".
 */
function optional<T extends z.ZodType>(schema: T) {
  return z.preprocess((value) => (value === null || value === '' ? undefined : value), schema.optional());
}
const lines = z.preprocess((value) => (typeof value === 'string' ? [value] : value), z.array(line));

const backend = z.object({
  name: optional(identifier),
  use_backend_option: optional(text),
  port,
  peer_port: optional(port),
  server_option: optional(text),
  options: optional(lines),
  ct: optional(identifier),
});
const frontend = z.object({
  mode: optional(z.enum(['tcp', 'http'])),
  bind: optional(
    z.preprocess((value) => (typeof value === 'string' ? [value] : value), z.array(bind).min(1)),
  ),
  options: optional(lines),
});
const part = z.record(
  identifier,
  z.object({ frontend: optional(frontend), backends: z.array(backend).min(1) }),
);

function report(fault: string | undefined, context: z.RefinementCtx): void {
  if (fault !== undefined) context.addIssue({ code: 'custom', message: fault });
}

/** Of a release that ran before there were rules, which are for the next one. */
interface Age {
  isOld?: boolean | undefined;
}

/**
 * Reads the HAPROXY variable of one service: YAML or JSON.
 * @throws CoveyError `invalid` naming each path and what is wrong there
 */
export function parseHaproxy(source: string, { isOld }: Age = {}): HaproxyPart {
  const given = readPart(readYaml('HAPROXY', source), 'app');
  if (isOld) return given;
  const { part: written, faults } = judge(given, 'app', false);
  if (faults.length > 0) throw invalid(faults);
  // What was in quotes may be something else by now, such as a condition that always holds.
  return readPart(written, 'app');
}

/**
 * What a definition has that apps, or swarm keys, may not write, each with its path: a record may
 * be older than a rule. It is served all the same, until it is deployed anew.
 */
export function refusedIn(definition: HaproxyDefinition, owner: HaproxyOwner = 'app'): string[] {
  return judge(definition, owner, true).faults.map((fault) => `HAPROXY ${fault}`);
}

function readPart(value: unknown, owner: HaproxyOwner): HaproxyPart {
  const parsed = part.safeParse(value ?? {});
  if (!parsed.success) {
    throw invalid(
      parsed.error.issues.map(({ path, message }) => `${path.join('.') || 'top level'}: ${message}`),
    );
  }
  const faults = Object.entries(parsed.data).flatMap(([key, entry]) =>
    entry.backends.flatMap((item, index) =>
      faultsOfBackend(key, item, owner).map((fault) => `${key}.backends.${index}.${fault}`),
    ),
  );
  if (faults.length > 0) throw invalid(faults);
  return JSON.parse(JSON.stringify(parsed.data)) as HaproxyPart;
}

function faultsOfBackend(
  key: string,
  { use_backend_option, ...item }: HaproxyBackend,
  owner: HaproxyOwner,
): string[] {
  const faults: string[] = [];
  if (isBuiltIn(key) && !hasCondition(use_backend_option ?? '')) {
    faults.push(
      `use_backend_option: needs a condition ("if …"), or the backend would receive all traffic of ${key}`,
    );
  }
  if (owner === 'app' && item.peer_port === undefined) faults.push('peer_port: is required');
  return faults;
}

function invalid(faults: readonly string[]): CoveyError {
  return new CoveyError('invalid', faults.map((fault) => `HAPROXY ${fault}`).join('\n'));
}

/**
 * Reads the `haproxy` object of a KV record or swarm key, which may be older than the rules of
 * `parseHaproxy` (`refusedIn`).
 * @throws CoveyError `invalid` as `parseHaproxy`, and where a frontend is not complete or a backend
 * has no `ct`
 */
export function readHaproxy(value: unknown, owner: HaproxyOwner = 'app'): HaproxyDefinition {
  const definition = complete(readPart(value, owner));
  const faults = Object.entries(definition).flatMap(([key, { backends }]) =>
    backends.flatMap(({ ct }, index) =>
      ct === undefined ? [`${key}.backends.${index}.ct: is required`] : [],
    ),
  );
  if (faults.length > 0) throw invalid(faults);
  return definition;
}

/**
 * One definition for an app: `ct` is each service's container, and what several services say of the
 * same frontend is joined in order, without duplicates.
 * @throws CoveyError `invalid` where services disagree on a mode, or nobody declares a frontend's
 * mode and bind, and for what refers to sections of others
 */
export function mergeHaproxy(
  services: readonly { ct: string; part: HaproxyPart }[],
  { isOld }: Age = {},
): HaproxyDefinition {
  const merged: Record<string, { frontend?: Partial<HaproxyFrontend>; backends: HaproxyBackend[] }> = {};
  for (const { ct, part: declared } of services) {
    for (const [key, entry] of Object.entries(declared)) {
      const backends = entry.backends.map((item) => ({ ...item, ct }));
      const before = merged[key];
      merged[key] = {
        ...joinFrontends(key, before?.frontend, entry.frontend),
        backends: unique([...(before?.backends ?? []), ...backends]),
      };
    }
  }
  const definition = complete(merged);
  const { faults } = isOld ? { faults: [] } : judge(definition, 'app', true);
  if (faults.length > 0) throw invalid(faults);
  return definition;
}

function joinFrontends(
  key: string,
  one: Partial<HaproxyFrontend> | undefined,
  two: Partial<HaproxyFrontend> | undefined,
): { frontend?: Partial<HaproxyFrontend> } {
  if (one === undefined || two === undefined) {
    const only = one ?? two;
    return only === undefined ? {} : { frontend: only };
  }
  if (one.mode !== undefined && two.mode !== undefined && one.mode !== two.mode) {
    throw invalid([`${key}.frontend.mode: one service sets ${one.mode} and another sets ${two.mode}`]);
  }
  const mode = one.mode ?? two.mode;
  const options = unique([...(one.options ?? []), ...(two.options ?? [])]);
  return {
    frontend: {
      ...(mode === undefined ? {} : { mode }),
      bind: unique([...(one.bind ?? []), ...(two.bind ?? [])]),
      ...(options.length === 0 ? {} : { options }),
    },
  };
}

function unique<T>(items: readonly T[]): T[] {
  return [...new Map(items.map((item) => [JSON.stringify(item), item])).values()];
}

function complete(merged: HaproxyPart): HaproxyDefinition {
  const definition: Record<string, HaproxyEntry> = {};
  for (const [key, { frontend: given, backends }] of Object.entries(merged)) {
    if (isBuiltIn(key)) {
      definition[key] = { backends };
      continue;
    }
    const { mode, bind: binds, options } = given ?? {};
    if (mode === undefined) throw invalid([`${key}.frontend.mode: is required (tcp or http)`]);
    if (binds === undefined) throw invalid([`${key}.frontend.bind: is required, for example ["*:2222"]`]);
    definition[key] = {
      frontend: { mode, bind: binds, ...(options === undefined ? {} : { options }) },
      backends,
    };
  }
  return definition;
}
