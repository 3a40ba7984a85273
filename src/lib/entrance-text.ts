// The words for an app's entrances, which the CLI and the web UI share.

/** The fields of an entrance that its text depends on. */
export interface PrintableEntrance {
  readonly kind: string;
  readonly name: string;
  readonly service: string;
  readonly port: number;
  readonly clients: string;
  /** Where a port is open. */
  readonly reach?: string;
  readonly conditions: readonly PrintableCondition[];
}

export interface PrintableCondition {
  readonly rule: string;
  readonly method: string;
  readonly from: readonly string[];
  readonly requiresBoth: boolean;
}

/** The English texts, which are also the keys of their translations. `{}` stands for the next value. */
export const ENTRANCE_TEXTS = {
  anyone: 'anyone',
  closed: 'closed',
  node: 'programs on the master',
  app: 'app {}',
  otherApp: 'another app',
  network: 'containers on {}',
  password: 'password',
  passwordOf: 'password of {}',
  signIn: 'sign-in',
  project: "the project's own rules",
  only: 'only {}',
  or: '{} or {}',
  and: '{} and {}',
  everyNode: '{} (on every node)',
  master: '{} (on the master only)',
  replaced: 'closed (a domain replaces it)',
  allPorts: '{} (all ports)',
  newPassword: '{} (new password)',
  partial:
    'An earlier version of covey has deployed this release. Its UDP ports, closed ports, ports on the master and networks are listed after its next deploy.',
} as const;

/** Returns one of `ENTRANCE_TEXTS` in the user's language, with its placeholders filled in. */
type Format = (text: string, ...values: string[]) => string;

const inEnglish: Format = (text, ...values) => text.replaceAll('{}', () => values.shift() ?? '');

export const entranceNameText = ({ kind, name }: PrintableEntrance, format = inEnglish): string =>
  kind === 'link' && name === '' ? format(ENTRANCE_TEXTS.otherApp) : name;

/** Returns `SERVICE:PORT`, or an empty string if the entrance leads to no container. */
export function upstreamText({ kind, service, port }: PrintableEntrance, format = inEnglish): string {
  if (service === '' || (port === 0 && (kind === 'site' || kind === 'path'))) return service;
  return port === 0 ? format(ENTRANCE_TEXTS.allPorts, service) : `${service}:${port}`;
}

/** Returns who is admitted. Examples: `anyone`, `closed`, `office and password`, `app shop`. */
export function admittedText(entrance: PrintableEntrance, format = inEnglish): string {
  const { clients, reach, conditions } = entrance;
  if (clients === 'nobody') return format(reach === 'site' ? ENTRANCE_TEXTS.replaced : ENTRANCE_TEXTS.closed);
  if (clients !== 'anyone')
    return requirementsText([[clientsText(entrance, format)], ...requirementsOf(conditions, format)], format);
  const text = conditionsText(conditions, format);
  if (reach === 'master') return format(ENTRANCE_TEXTS.master, text);
  return reach === 'every-node' ? format(ENTRANCE_TEXTS.everyNode, text) : text;
}

/** Returns who satisfies all of the conditions. */
export function conditionsText(conditions: readonly PrintableCondition[], format = inEnglish): string {
  if (conditions.length === 0) return format(ENTRANCE_TEXTS.anyone);
  const text = requirementsText(requirementsOf(conditions, format), format);
  return conditions.every(({ method }) => method === 'addresses') ? format(ENTRANCE_TEXTS.only, text) : text;
}

/** Returns the upstream and the access of a plan's entrance, each as `BEFORE -> AFTER` if it changes. */
export function entranceChangeTexts(
  change: { before: PrintableEntrance | null; after: PrintableEntrance | null; hasNewPassword: boolean },
  format = inEnglish,
  arrow = '->',
): { upstream: string; admitted: string } {
  const sides = [change.before, change.after].filter((each) => each !== null);
  const compare = (textOf: typeof admittedText) =>
    [...new Set(sides.map((each) => textOf(each, format) || '-'))].join(` ${arrow} `);
  const admitted = compare(admittedText);
  return {
    upstream: compare(upstreamText),
    admitted: change.hasNewPassword ? format(ENTRANCE_TEXTS.newPassword, admitted) : admitted,
  };
}

function clientsText({ kind, name, clients }: PrintableEntrance, format: Format): string {
  if (clients === 'node') return format(ENTRANCE_TEXTS.node);
  if (kind !== 'link') return format(ENTRANCE_TEXTS.network, name);
  return name === '' ? format(ENTRANCE_TEXTS.otherApp) : format(ENTRANCE_TEXTS.app, name);
}

/** A client has to satisfy one of these alternatives. */
type Requirement = readonly string[];

/** Returns the requirements without repetitions, and those for an address first. */
function requirementsOf(conditions: readonly PrintableCondition[], format: Format): Requirement[] {
  const hasSeveralPasswords = conditions.filter(({ method }) => method === 'password').length > 1;
  const credentialsOf = ({ method, rule }: PrintableCondition): string => {
    if (method === 'sign-in') return format(ENTRANCE_TEXTS.signIn);
    if (method === 'project') return format(ENTRANCE_TEXTS.project);
    return hasSeveralPasswords ? format(ENTRANCE_TEXTS.passwordOf, rule) : format(ENTRANCE_TEXTS.password);
  };
  const addresses = conditions
    .filter(({ method, requiresBoth }) => method === 'addresses' || requiresBoth)
    .map(({ from }) => from);
  const credentials = conditions
    .filter(({ method }) => method !== 'addresses')
    .map((each) => [...(each.requiresBoth ? [] : each.from), credentialsOf(each)]);
  return [...new Map([...addresses, ...credentials].map((each) => [each.join(), each])).values()];
}

function requirementsText(requirements: readonly Requirement[], format: Format): string {
  return requirements
    .map((alternatives) => {
      const last = alternatives.at(-1) ?? '';
      if (alternatives.length < 2) return last;
      const text = format(ENTRANCE_TEXTS.or, alternatives.slice(0, -1).join(', '), last);
      return requirements.length > 1 ? `(${text})` : text;
    })
    .reduce((all, next) => format(ENTRANCE_TEXTS.and, all, next));
}
