import { CoveyError } from '../lib/errors.ts';
import type { TokenRecord } from './people.ts';

/** The only app that a deploy token may deploy. */
export interface DeployScope {
  /** The app's name when the token was created. */
  readonly app: string;
  /** The `created_at` of the app's record, or 0 if it has none. */
  readonly appCreatedAt: number;
  /** When the token was created, in Unix milliseconds. */
  readonly since: number;
  /** Set if a deploy may not add access to the node that the running release lacks. */
  readonly isRestricted?: true;
}

/**
 * Returns the text that precedes a token's stored hash. It is part of the stored format: a peer that
 * does not support the token's limits finds no secret that matches the hash.
 */
export const hashPrefixOf = (deploy: TokenRecord['deploy']): string =>
  deploy ? `deploy:${deploy.restricted ? 'restricted:' : ''}` : '';

/** Returns the scope of a deploy token, or undefined for a token with all of its user's permissions. */
export const deployScopeOf = ({ deploy, since }: TokenRecord): DeployScope | undefined =>
  deploy && {
    app: deploy.app,
    appCreatedAt: deploy.app_created_at,
    since: Date.parse(since),
    ...(deploy.restricted && { isRestricted: true }),
  };

interface ScopedApp {
  name: string;
  record: {
    created_at?: number | null | undefined;
    former_names?: readonly { name: string; until: number }[] | null | undefined;
  };
}

/** Whether a token may deploy the app. It follows a rename, but not a reuse of the name. */
export function isInDeployScope(scope: DeployScope, { name, record }: ScopedApp): boolean {
  const nameAtCreation = record.former_names?.find(({ until }) => until > scope.since)?.name ?? name;
  return nameAtCreation === scope.app && (record.created_at ?? 0) === scope.appCreatedAt;
}

/** @param action a phrase that completes "may not …" */
export const deployTokenError = (
  app: string,
  action: string,
  hint = 'Run the command with your own certificate or token.',
): CoveyError =>
  new CoveyError('denied', `This token can only deploy ${app}, and may not ${action}.`, { hint });

export const otherAppError = (app: string): CoveyError =>
  deployTokenError(
    app,
    'create or use another app',
    "Check the app's name (`--name`), or its repository and branch.",
  );

export const destroyedAppError = ({ app }: DeployScope): CoveyError =>
  new CoveyError('denied', `This token was created for the app ${app}, which has been destroyed.`, {
    hint: `For a new app with that name, ask an admin to run \`covey user token add USER --deploy ${app}\`.`,
  });
