// Coolify stores one set of variables for a template. All references use it, and every container gets it.
import { type Reference, referencedNames, splitReferences } from '../../definition/interpolation.ts';
import { type ComposeDocument, environmentOf } from '../compose-document.ts';
import { isPresetVariable, referenceTo } from '../expressions.ts';
import { oversizedTemplateError } from '../template.ts';

export interface CoolifyVariables {
  /** The variables that Coolify stores, as expressions. One that has no value is null. */
  stored: ReadonlyMap<string, string | null>;
  /** Returns the expression that a reference stands for unless the user sets the variable, if there is one. */
  valueFor(reference: Reference): string | undefined;
}

/** No compose file within the size limit can have more variables in all of its services. */
const MAX_PASSED_VARIABLES = 20_000;

const isSpecial = (name: string): boolean => name.startsWith('SERVICE_');
const isReference = (part: string | Reference | undefined): part is Reference => typeof part === 'object';

export function findCoolifyVariables({ services }: ComposeDocument): CoolifyVariables {
  const assigned = Object.values(services)
    .flatMap((service) => Object.entries(environmentOf(service)))
    .map(([name, text]) => ({ name, text: text ?? '', parts: splitReferences(text ?? '') }));
  const stored = new Map<string, string | null>();
  const values = new Map<string, string>();
  for (const { name, text, parts } of assigned) {
    for (const special of referencedNames(text).filter(isSpecial)) stored.set(special, referenceTo(special));
    // Coolify stores a variable only if a value starts with it, or if such a reference has it in its default.
    const [first] = parts;
    if (!isReference(first)) continue;
    if (isSpecial(first.name) && first.name !== name) {
      stored.set(name, text);
      values.set(name, text);
    }
    for (const reference of [first, ...splitReferences(first.argument).filter(isReference)]) {
      if (stored.has(reference.name)) continue;
      const value = ownDefaultOf(reference);
      stored.set(reference.name, value === undefined ? null : referenceTo(reference.name));
      if (value !== undefined) values.set(reference.name, value);
    }
  }
  // On Coolify, a reference without a default would be empty in these cases.
  const fallbacks = new Map<string, string>();
  for (const reference of assigned.flatMap(({ parts }) => parts.filter(isReference))) {
    const value = ownDefaultOf(reference);
    if (value !== undefined && !fallbacks.has(reference.name)) fallbacks.set(reference.name, value);
  }
  for (const { name, text } of assigned)
    if (text && !text.includes(name) && !fallbacks.has(name)) fallbacks.set(name, text);
  return {
    stored,
    valueFor: (reference) =>
      values.get(reference.name) ?? ownDefaultOf(reference) ?? fallbacks.get(reference.name),
  };
}

/** In `${NAME:?VALUE}`, Coolify treats the message as the variable's first value. */
function ownDefaultOf({ operator, argument }: Reference): string | undefined {
  const isMessage = /\b(required|not set|missing)\b/i.test(argument);
  return argument === '' || operator.endsWith('+') || (operator.endsWith('?') && isMessage)
    ? undefined
    : argument;
}

/** Adds the variables to each service that does not set them. Returns the added names by service. Errors: `invalid`. */
export function passToAllServices(
  { services }: ComposeDocument,
  stored: CoolifyVariables['stored'],
): Map<string, string[]> {
  if (stored.size * Object.keys(services).length > MAX_PASSED_VARIABLES) throw oversizedTemplateError();
  const inherited = new Map<string, string[]>();
  for (const [name, service] of Object.entries(services)) {
    const own = environmentOf(service);
    const added = [...stored].filter(
      ([variable]) => !Object.hasOwn(own, variable) && !isPresetVariable(variable),
    );
    if (added.length > 0) service.environment = { ...own, ...Object.fromEntries(added) };
    inherited.set(
      name,
      added.map(([variable]) => variable),
    );
  }
  return inherited;
}
