// Finds logins and fixed passwords by the names of a project's variables.
import { asObject, objectsIn } from '../../../lib/json.ts';
import { referencedNames, splitReferences } from '../../definition/interpolation.ts';
import { environmentOf, itemsOf } from '../compose-document.ts';
import type { ReviewedModel } from './project-model.ts';

const SECRET_NAME =
  /(PASS(WORD|WD|PHRASE)?|PWD|SECRET|(SECRET|PRIVATE|ENCRYPTION|MASTER|API|APP)_?KEY(_BASE)?|TOKEN)$/i;
/** A value that configures a secret without being one. */
const NOT_A_SECRET = /^(true|false|yes|no|on|off|null|none|[01]|\/.*|https?:.*)$/is;

const LOGIN_NAME = /(USER(_?NAME)?|LOGIN|E?MAIL|PASS(WORD|WD)?|ADMIN_?(TOKEN|KEY)|API_?KEY)$/i;
/** The names of values with which services authenticate to each other, or to third parties. */
const INTERNAL_NAME =
  /(^|_)(DB|PG)|DATABASE|POSTGRES|MYSQL|MARIA|MONGO|REDIS|CLICKHOUSE|RABBIT|SMTP|MAIL_|JWT|SECRET|SALT|CRYPT/i;

/** A secret that is the same in every installation. `variable` replaces it, unless it is empty. */
export interface FixedPassword {
  service: string;
  name: string;
  variable: string;
}

/** Where to read a part of the login: a service's variable, or a file in its container. */
export interface LoginPart {
  service: string;
  name: string;
  file: string;
}

const variablesOf = ({ resolved, inherited }: ReviewedModel) =>
  Object.entries(resolved.services).flatMap(([service, definition]) =>
    Object.entries(environmentOf(definition))
      .filter(([name]) => !inherited?.get(service)?.includes(name))
      .map(([name, value]) => ({ service, name, value: value ?? '' })),
  );

export function fixedPasswordsOf(model: ReviewedModel): FixedPassword[] {
  const isFixed = (value: string) =>
    value !== '' && referencedNames(value).length === 0 && !NOT_A_SECRET.test(value);
  const inServices = variablesOf(model)
    .filter(({ name, value }) => SECRET_NAME.test(name) && isFixed(value))
    .map(({ service, name }) => {
      const [first] = splitReferences(environmentOf(model.written.services[service] ?? {})[name] ?? '');
      return { service, name, variable: typeof first === 'object' ? first.name : '' };
    });
  const inDotEnv = [...model.dotEnv.matchAll(/^(\w+)=(.*)$/gm)].flatMap(([, name = '', value = '']) =>
    SECRET_NAME.test(name) && isFixed(value.trim()) ? [{ service: '', name, variable: name }] : [],
  );
  return [...inServices, ...inDotEnv];
}

/** Returns the variables and files that probably have the login. It is empty if none is generated. */
export function loginPartsOf(model: ReviewedModel): LoginPart[] {
  const { resolved, generated } = model;
  const upstreams = itemsOf(asObject(resolved['x-covey']).domains).map(
    (each) => /=([^:]*)/.exec(String(each))?.[1],
  );
  const isServed = (service: string) => upstreams.length === 0 || upstreams.includes(service);
  // The password of a database is the login if the template has nothing else.
  const isInternal = (name: string) => Object.keys(resolved.services).length > 1 && INTERNAL_NAME.test(name);
  const isLoginVariable = (name: string) => generated.some((each) => each.name === name) && !isInternal(name);
  const hasGenerated = (value: string) => referencedNames(value).some(isLoginVariable);
  const variables = variablesOf(model).filter(
    ({ service, name, value }) =>
      isServed(service) && LOGIN_NAME.test(name) && !isInternal(name) && !NOT_A_SECRET.test(value),
  );
  if (variables.some(({ value }) => hasGenerated(value)))
    return variables.flatMap(({ service, name, value }) =>
      value === '' ? [] : [{ service, name, file: '' }],
    );
  return Object.entries(resolved.services).flatMap(([service, { configs }]) =>
    objectsIn(configs).flatMap(({ source, target }) => {
      const { content = '' } = asObject(asObject(resolved.configs)[String(source)]);
      const name = referencedNames(String(content)).find(
        (each) => LOGIN_NAME.test(each) && isLoginVariable(each),
      );
      return name !== undefined && isServed(service) ? [{ service, name, file: String(target) }] : [];
    }),
  );
}
