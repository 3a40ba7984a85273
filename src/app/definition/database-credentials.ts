import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import { type ComposeConfig, composeSchema } from './compose.ts';

/** The variables that the usual database images apply only while they create their data. */
const INITIAL_CREDENTIAL =
  /^(?:(?:POSTGRES|MYSQL|MARIADB)_(?:USER|PASSWORD|ROOT_PASSWORD)|MONGO_INITDB_ROOT_(?:USERNAME|PASSWORD))$/;

/**
 * Warns about each service with data whose database credentials differ from the running release's.
 * The database keeps the earlier ones, so its clients could no longer log in.
 * @param before the model of the running release, or undefined if it is unknown
 */
export function changedCredentialWarnings(config: ComposeConfig, before: unknown): Problem[] {
  const running = composeSchema.safeParse(before).data?.services ?? {};
  return Object.entries(config.services).flatMap(([service, { environment }]) => {
    const { environment: earlier, volumes } = running[service] ?? {};
    if (!volumes?.some(({ type }) => type === 'volume')) return [];
    const changed = Object.keys(earlier ?? {}).filter(
      (name) => INITIAL_CREDENTIAL.test(name) && environment?.[name] && environment[name] !== earlier?.[name],
    );
    if (changed.length === 0) return [];
    return createWarning('variables-differ', {
      subject: service,
      message: `This release changes ${changed.join(', ')} of service ${service}. An existing database ignores that and keeps its users and passwords, so clients with the new values cannot log in.`,
      fix: `Make the same change in the database, for example with \`covey exec APP ${service} -- sh\` and \`ALTER USER\`, or deploy the earlier values again.`,
    });
  });
}
