import { clusterMethods } from '../../../rpc/proto.ts';
import type { CliSession } from '../../session.ts';
import type { LocalVariables } from '../local-variables.ts';
import { toRequestVariables } from '../variable-arguments.ts';

/** The variables that differ between two sites, but not between two deploys of one site. */
export const SITE_VARIABLE = new RegExp(
  [
    '(^|_)(db|database|postgres(ql)?|pg|mysql|mariadb|mongo(db)?)(_\\w*|)(pass\\w*|name|db|database|user|ur[il])$',
    '(^|_)(site|app|project|instance|stack|server|container)_?name$',
    '(^|_)(site|app|base|public|root|external|virtual)_?(url|host|domain)$',
    '^(domain(_?name)?|hostname|fqdn|url)$',
  ].join('|'),
  'i',
);
const SECRET_VARIABLE = /pass|secret|salt|(app|encryption)_key/i;
const ADDRESS_VARIABLE = /domain|host|url/i;

/** The names of the local variables for which the app has other values. */
export interface VariableDifferences {
  /** Secrets and addresses. One site may change them too, for example to rotate an API key. */
  changed: string[];
  /** The subset that indicates another site. */
  identifying: string[];
}

/** The cluster compares the values, because it never returns them. */
export async function compareVariables(
  { connection, signal }: CliSession,
  app: string,
  { known }: LocalVariables,
): Promise<VariableDifferences> {
  const kinds = [SITE_VARIABLE, SECRET_VARIABLE, ADDRESS_VARIABLE];
  const compared = known.filter(({ name, value }) => value !== '' && kinds.some((kind) => kind.test(name)));
  if (compared.length === 0) return { changed: [], identifying: [] };
  const request = { app, compare: toRequestVariables(compared) };
  const { differingVariables: changed, variables } = await connection.call(clusterMethods.Settings, request, {
    signal,
  });
  const secrets = variables
    .map(({ name }) => name)
    .filter((name) => SECRET_VARIABLE.test(name) && compared.some((each) => each.name === name));
  const sharesSecret = secrets.some((name) => !changed.includes(name));
  const identifying = changed.filter(
    (name) => SITE_VARIABLE.test(name) || (!sharesSecret && secrets.includes(name)),
  );
  return { changed, identifying };
}
