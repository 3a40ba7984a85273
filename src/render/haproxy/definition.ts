import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { parseYamlVariable } from '../yaml.ts';
import {
  haproxyLineError,
  haproxyTextError,
  hasRestrictingCondition,
  isHaproxyIdentifier,
  parseBindPorts,
} from './line.ts';
import {
  type HaproxyBackend,
  type HaproxyDefinition,
  type HaproxyEntry,
  type HaproxyFrontend,
  type HaproxyOwner,
  isBuiltInFrontend,
  type ServiceHaproxy,
} from './sections.ts';
import { validateHaproxyPart } from './validate.ts';

const line = z.string().superRefine((text, context) => report(haproxyLineError(text), context));
const text = z.string().superRefine((value, context) => report(haproxyTextError(value), context));
const bind = z.string().superRefine((value, context) => {
  const ranges = parseBindPorts(value);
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
    isHaproxyIdentifier,
    'a name must have 1 to 255 characters and contain only letters, digits, "-", "_", "." and ":"',
  );
// YAML parses a name that consists of digits as a number.
const identifier = z.preprocess((value) => (typeof value === 'number' ? String(value) : value), name);

/** Makes a key optional. Null (a YAML key without a value) and an empty string also mean absent. */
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

/** `isOld` marks a release that has already run. The allowlist applies only to new releases. */
interface ReleaseOptions {
  isOld?: boolean | undefined;
}

/**
 * Parses the HAPROXY variable of one service, which is YAML or JSON.
 * @throws CoveyError `invalid`, listing each faulty path and its error
 */
export function parseHaproxy(source: string, { isOld }: ReleaseOptions = {}): ServiceHaproxy {
  const declared = readHaproxyPart(parseYamlVariable('HAPROXY', source), 'app');
  if (isOld) return declared;
  const { part: normalized, faults } = validateHaproxyPart(declared, 'app', false);
  if (faults.length > 0) throw new HaproxyFaultsError(faults);
  // Parse again, because removing quotes can reveal an error, such as a condition that is always
  // true.
  return readHaproxyPart(normalized, 'app');
}

/**
 * Returns the allowlist violations in a definition, each with its path. A record can be older than
 * a rule, and is still served until a new commit is deployed.
 */
export function haproxyViolations(definition: HaproxyDefinition, owner: HaproxyOwner = 'app'): string[] {
  return validateHaproxyPart(definition, owner, true).faults.map((fault) => `HAPROXY ${fault}`);
}

export function readHaproxyPart(value: unknown, owner: HaproxyOwner): ServiceHaproxy {
  const parsed = part.safeParse(value ?? {});
  if (!parsed.success) {
    throw new HaproxyFaultsError(
      parsed.error.issues.map(({ path, message }) => `${path.join('.') || 'top level'}: ${message}`),
    );
  }
  const faults = Object.entries(parsed.data).flatMap(([key, entry]) =>
    entry.backends.flatMap((item, index) =>
      faultsOfBackend(key, item, owner).map((fault) => `${key}.backends.${index}.${fault}`),
    ),
  );
  if (faults.length > 0) throw new HaproxyFaultsError(faults);
  return JSON.parse(JSON.stringify(parsed.data)) as ServiceHaproxy;
}

function faultsOfBackend(
  key: string,
  { use_backend_option, ...item }: HaproxyBackend,
  owner: HaproxyOwner,
): string[] {
  const faults: string[] = [];
  if (isBuiltInFrontend(key) && !hasRestrictingCondition(use_backend_option ?? '')) {
    faults.push(
      `use_backend_option: needs a condition ("if …"), or the backend would receive all traffic of ${key}`,
    );
  }
  if (owner === 'app' && item.peer_port === undefined) faults.push('peer_port: is required');
  return faults;
}

/** The error for an invalid HAPROXY. Its message lists all faults, one per line. */
export class HaproxyFaultsError extends CoveyError {
  readonly faults: readonly string[];

  constructor(faults: readonly string[]) {
    const lines = faults.map((fault) => `HAPROXY ${fault}`);
    super('invalid', lines.join('\n'));
    this.faults = lines;
  }
}

/**
 * Merges the parts of an app's services into one definition, and sets `ct` to each service's
 * container. If several services configure the same frontend, their entries are joined in order,
 * without duplicates.
 * @throws CoveyError `invalid` if services disagree on a mode, if no service declares a frontend's
 * mode and bind, or if a line refers to a section of another app
 */
export function mergeHaproxy(
  services: readonly { ct: string; part: ServiceHaproxy }[],
  { isOld }: ReleaseOptions = {},
): HaproxyDefinition {
  const merged: Record<string, { frontend?: Partial<HaproxyFrontend>; backends: HaproxyBackend[] }> = {};
  for (const { ct, part: declared } of services) {
    for (const [key, entry] of Object.entries(declared)) {
      const backends = entry.backends.map((item) => ({ ...item, ct }));
      const existing = merged[key];
      merged[key] = {
        ...joinFrontends(key, existing?.frontend, entry.frontend),
        backends: unique([...(existing?.backends ?? []), ...backends]),
      };
    }
  }
  const definition = requireCompleteFrontends(merged);
  const { faults } = isOld ? { faults: [] } : validateHaproxyPart(definition, 'app', true);
  if (faults.length > 0) throw new HaproxyFaultsError(faults);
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
    throw new HaproxyFaultsError([
      `${key}.frontend.mode: one service sets ${one.mode} and another sets ${two.mode}`,
    ]);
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

export function requireCompleteFrontends(merged: ServiceHaproxy): HaproxyDefinition {
  const definition: Record<string, HaproxyEntry> = {};
  for (const [key, { frontend: partial, backends }] of Object.entries(merged)) {
    if (isBuiltInFrontend(key)) {
      definition[key] = { backends };
      continue;
    }
    const { mode, bind: binds, options } = partial ?? {};
    if (mode === undefined) throw new HaproxyFaultsError([`${key}.frontend.mode: is required (tcp or http)`]);
    if (binds === undefined)
      throw new HaproxyFaultsError([`${key}.frontend.bind: is required, for example ["*:2222"]`]);
    definition[key] = {
      frontend: { mode, bind: binds, ...(options === undefined ? {} : { options }) },
      backends,
    };
  }
  return definition;
}
