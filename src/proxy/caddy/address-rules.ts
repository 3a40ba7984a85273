// Lets Caddy admit and reject clients by their address, so that neither needs the peer.
import { CHECK_PROOF_HEADER } from '../../lib/check-proof.ts';
import type { JsonObject } from '../../lib/json.ts';
import { ruleForOwnCalls } from '../../render/protection.ts';
import type { SiteMarker } from '../../render/site-markers.ts';
import { type RuleRegion, ruleRegionsOf } from './rule-regions.ts';

/** The Caddy variable that is `admitted` or `rejected` if the client's address decides a request. */
const VERDICT_VARIABLE = 'covey_address';

export const isAdmittedByAddress: JsonObject = { vars: { [VERDICT_VARIABLE]: ['admitted'] } };
export const isRejectedByAddress: JsonObject = { vars: { [VERDICT_VARIABLE]: ['rejected'] } };

export const ADDRESS_REJECTION_TEXT = 'This site is private, and does not admit your address.';

export const REJECT_ADDRESS: JsonObject = {
  handler: 'static_response',
  status_code: 403,
  headers: { 'Cache-Control': ['no-store'], 'Content-Type': ['text/plain; charset=utf-8'] },
  body: `${ADDRESS_REJECTION_TEXT}\n`,
};

/** Removes a covey token that a client has sent although its address admits it, as the peer does. */
const stripTokenRoute: JsonObject = {
  match: [
    {
      ...isAdmittedByAddress,
      header_regexp: { Authorization: { pattern: 'covey_[0-9a-f]{12}_[0-9a-f]{64}' } },
    },
  ],
  handle: [{ handler: 'headers', request: { delete: ['Authorization'] } }],
};

/** The networks from which Docker assigns the addresses of containers. */
const CONTAINER_NETWORKS = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16'];

/** The handlers that mark a request as one that the peer is not asked about. */
interface AccessMarks {
  admitted: JsonObject;
  public: JsonObject;
}

/**
 * Returns the routes that decide a request of a protected app by its path and its client's address. The
 * peer decides the requests that they leave undecided.
 */
export function verdictRoutes(markers: readonly SiteMarker[], marks: AccessMarks): JsonObject[] {
  // Only the first route of a group that matches runs.
  const routes = ruleRegionsOf(markers)
    .flatMap((region) => routesOfRegion(region, marks))
    .map((route) => ({ group: VERDICT_VARIABLE, ...route }));
  if (!markers.some(({ addresses }) => addresses)) return routes;
  // The peer still admits health checks, and the calls of the app's own containers.
  const exceptions = [
    { header: { [CHECK_PROOF_HEADER]: ['*'] } },
    ...(ruleForOwnCalls(markers) ? [{ client_ip: { ranges: CONTAINER_NETWORKS } }] : []),
  ];
  return [...routes, stripTokenRoute, routeFor([isRejectedByAddress, { not: exceptions }], REJECT_ADDRESS)];
}

function routesOfRegion({ match, rules }: RuleRegion, marks: AccessMarks): JsonObject[] {
  const verdict = (value: string) => ({ handler: 'vars', [VERDICT_VARIABLE]: value });
  if (rules === undefined) return [routeFor(match, verdict('undecided'))];
  if (rules.length === 0) return [routeFor(match, marks.public)];
  const listedIn = (...kinds: string[]) =>
    rules.flatMap(({ addresses }) =>
      addresses && kinds.includes(addresses.kind) ? [{ client_ip: { ranges: addresses.networks } }] : [],
    );
  const [sufficient, required] = [listedIn('only', 'also'), listedIn('only', 'both')];
  const admit = { ...marks.admitted, [VERDICT_VARIABLE]: 'admitted' };
  const admitting = sufficient.length === rules.length ? [routeFor([...match, ...sufficient], admit)] : [];
  if (required.length === 0) return [...admitting, routeFor(match, verdict('undecided'))];
  const mayNeedCredentials = listedIn('only').length < rules.length;
  return [
    ...admitting,
    ...(mayNeedCredentials ? [routeFor([...match, ...required], verdict('undecided'))] : []),
    routeFor(match, verdict('rejected')),
  ];
}

/** Returns a route for the requests that satisfy all of the matcher sets. */
function routeFor(sets: readonly JsonObject[], handler: JsonObject): JsonObject {
  if (sets.length === 0) return { handle: [handler] };
  const merged: JsonObject = Object.assign({}, ...sets);
  // A set can have each kind of matcher only once.
  const hasRepeats = Object.keys(merged).length < sets.flatMap((set) => Object.keys(set)).length;
  return { match: [hasRepeats ? { not: sets.map((set) => ({ not: [set] })) } : merged], handle: [handler] };
}
