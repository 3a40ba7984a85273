// Passes the signed-in user to an app, in the headers that apps trust for this.
import type { JsonObject } from '../../lib/json.ts';

/** The headers in which the peer names the user of an admitted request. */
export const IDENTITY_RESPONSE_HEADERS = {
  user: 'Covey-User',
  name: 'Covey-Name',
  email: 'Covey-Email',
} as const;

type IdentityField = keyof typeof IDENTITY_RESPONSE_HEADERS;

/** The conventions of Authelia (`Remote-`), of oauth2-proxy, and of Grafana and Gitea (`X-Webauth-`). */
const APP_HEADERS: Readonly<Record<IdentityField, readonly string[]>> = {
  user: [
    ...['Remote-User', 'X-Webauth-User', 'X-Forwarded-User', 'X-Auth-Request-User'],
    ...['X-Forwarded-Preferred-Username', 'X-Auth-Request-Preferred-Username'],
  ],
  name: ['Remote-Name', 'X-Webauth-Fullname'],
  email: ['Remote-Email', 'X-Webauth-Email', 'X-Forwarded-Email', 'X-Auth-Request-Email'],
};

const FIELDS = Object.keys(APP_HEADERS) as IdentityField[];

/** The other punctuation that a header's name may have. CGI, PHP and WSGI servers can read it as "-". */
const HYPHEN_LOOKALIKES = [..."_.!#$%&'*+^`|~"];

/** Caddy ignores the case of these patterns. They also cover groups and roles, which covey does not set. */
const RESERVED_HEADERS = [
  ...['User', 'Name', 'Email', 'Groups'].map((name) => `Remote-${name}`),
  ...['User', 'Email', 'Groups', 'Preferred*'].map((name) => `*Forwarded-${name}`),
  '*Webauth*',
  '*Auth-Request*',
  ...HYPHEN_LOOKALIKES.flatMap((mark) => [`Remote${mark}*`, `*Forwarded${mark}*`, `*Auth${mark}Request*`]),
];

/** A proxy removes the headers that `Connection` lists, so a client could otherwise remove covey's. */
const RESERVED_CONNECTION_OPTION = '(?i)[^,]*(remote|forwarded|webauth|auth-request)-[^,]*';

const variableOf = (field: IdentityField): string => `covey_identity_${field}`;

/** Saves the user from the peer's response, for `identityRoutes`. */
export const saveIdentityHandler: JsonObject = {
  handler: 'vars',
  ...Object.fromEntries(
    FIELDS.map((field) => [
      variableOf(field),
      `{http.reverse_proxy.header.${IDENTITY_RESPONSE_HEADERS[field]}}`,
    ]),
  ),
};

const setHeadersRoute = (field: IdentityField): JsonObject => ({
  match: [{ not: [{ vars: { [variableOf(field)]: [''] } }] }],
  handle: [
    {
      handler: 'headers',
      request: {
        set: Object.fromEntries(
          APP_HEADERS[field].map((name) => [name, [`{http.vars.${variableOf(field)}}`]]),
        ),
      },
    },
  ],
});

/** Removes the identity headers that a client has sent, in any spelling. */
export const removeClientIdentityHandler: JsonObject = {
  handler: 'headers',
  request: {
    delete: RESERVED_HEADERS,
    replace: { Connection: [{ search_regexp: RESERVED_CONNECTION_OPTION, replace: '' }] },
  },
};

const OTHER_NAMES = [
  ...['Remote-Groups', 'X-Forwarded-Groups', 'X-Auth-Request-Groups'],
  ...['X-Webauth-Name', 'X-Webauth-Groups', 'X-Webauth-Role'],
];

/** Returns a name with a hyphen or a dot at each of its hyphens. PHP reads both in the same way. */
const dottedSpellingsOf = (name: string): string[] =>
  name
    .split('-')
    .map((word) => [word])
    .reduce((starts, [word]) => starts.flatMap((start) => [`${start}-${word}`, `${start}.${word}`]));

const EXACT_NAMES = [
  ...[...APP_HEADERS.user, ...APP_HEADERS.email].flatMap(dottedSpellingsOf),
  ...APP_HEADERS.name,
  ...OTHER_NAMES,
];

/**
 * Matches a request with an identity header, by its exact name. The patterns above would slow down every
 * request of a public site. Caddy itself drops the headers that have an underscore in their name.
 */
export const hasIdentityHeader: JsonObject = {
  not: [{ header: Object.fromEntries(EXACT_NAMES.map((name) => [name, null])) }],
};

/** Pass the signed-in user to the app, if there is one. */
export const identityRoutes: readonly JsonObject[] = FIELDS.map(setHeadersRoute);
