// A service variable is set by name as `SERVICE:NAME`, and belongs to the environment of that service.
// No other variable has a colon in its name, so it is stored, listed and removed like any other.
import { isVariableName, SERVICE_NAME } from '../../lib/input-rules.ts';

interface VariableTarget {
  /** Undefined for a variable of the whole app. */
  service: string | undefined;
  name: string;
}

/** Splits `[SERVICE:]NAME`, without validating it. */
export function splitVariableName(fullName: string): VariableTarget {
  const colon = fullName.indexOf(':');
  return { service: colon < 0 ? undefined : fullName.slice(0, colon), name: fullName.slice(colon + 1) };
}

export const joinVariableName = ({ service, name }: VariableTarget): string =>
  service ? `${service}:${name}` : name;

export const isServiceVariable = (fullName: string): boolean => fullName.includes(':');

/** Whether the text is a valid `[SERVICE:]NAME`. */
export function isFullVariableName(fullName: string): boolean {
  const { service, name } = splitVariableName(fullName);
  return isVariableName(name) && (service === undefined || SERVICE_NAME.test(service));
}
