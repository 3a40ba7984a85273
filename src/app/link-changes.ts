import { randomBytes } from 'node:crypto';
import { CoveyError } from '../lib/errors.ts';
import { shellQuote } from '../lib/shell-quote.ts';
import { type AppState, withFields } from './description/row.ts';
import { linkTargetFieldsOf } from './link-target.ts';
import { type AppLink, linkAddressOf, linkHostOf } from './links.ts';
import type { NamedRecord } from './record.ts';

/** Each link has a socket and sections in HAProxy on every node. */
const MAX_LINKS = 20;

export type RequestedLink = { target: string; service: string; port: number };

/**
 * An empty service and the port 0 match any. A target that no longer exists has the name under which it
 * was linked.
 */
export const isRequestedLink = ({ targetOf }: AppState, link: AppLink, request: RequestedLink): boolean =>
  (targetOf(link)?.name ?? link.app) === request.target &&
  ['', link.service].includes(request.service) &&
  [0, link.port].includes(request.port);

/**
 * Returns the state with the requested link. An existing link is kept with its host name, and a
 * broken one with the same address is replaced.
 * @param tenant may link only to their own apps
 * @throws CoveyError `invalid`, `not-found`, `refused`, or `conflict` if the host name is in use
 */
export function withRequestedLink(client: AppState, request: RequestedLink, tenant?: string): AppState {
  const target = client.apps.find(({ name }) => name === request.target);
  if (!target || (tenant !== undefined && target.record.owner !== tenant))
    throw new CoveyError(
      'not-found',
      `Cannot link ${client.name} to ${request.target}: there is no such app.`,
      {
        hint: 'Deploy that app first.',
      },
    );
  const { port } = request;
  if (port < 1 || port > 65_535)
    throw new CoveyError('invalid', `${port} is not a valid port.`, {
      hint: 'Use the port on which the service listens in its container, from 1 to 65535.',
    });
  if (target.name === client.name)
    throw new CoveyError('invalid', `${client.name} cannot be linked to itself.`, {
      hint: 'The services of one app reach each other by their names.',
    });
  const service = linkedServiceOf(target, request.service);
  const targetOf = (link: AppLink) => client.targetOf(link)?.name;
  const current = client.record.links ?? [];
  const siblings = current.filter((link) => targetOf(link) === target.name && link.service === service);
  if (siblings.some((link) => link.port === port)) return client;

  const host = siblings[0]?.host ?? linkHostOf(target.name, service);
  const rival = current.find((link) => link.host === host && !siblings.includes(link) && targetOf(link));
  if (rival)
    throw new CoveyError('conflict', `${client.name} already uses the name ${host} for ${targetOf(rival)}.`, {
      hint: `Run \`covey app unlink ${client.name} ${shellQuote(targetOf(rival) ?? rival.app)}\` first.`,
    });
  const others = current.filter((link) => linkAddressOf(link) !== linkAddressOf({ host, port }));
  if (others.length >= MAX_LINKS)
    throw new CoveyError('refused', `${client.name} already has ${MAX_LINKS} links, which is the limit.`, {
      hint: `Remove one with \`covey app unlink ${client.name} TARGET\`.`,
    });
  const { owner } = target.record;
  const id = randomBytes(16).toString('hex');
  const link = {
    id,
    ...linkTargetFieldsOf(target, Date.now()),
    ...(owner && { owner }),
    service,
    port,
    host,
  };
  return withFields(client, { links: [...others, link] });
}

function linkedServiceOf({ name, record }: NamedRecord, requested: string): string {
  const services = Object.keys(record.ct).toSorted();
  const service = requested || (services.length === 1 ? services[0] : undefined);
  const hint = `Write SERVICE:PORT, with one of these services: ${services.join(', ')}.`;
  if (service === undefined) throw new CoveyError('invalid', `${name} has several services.`, { hint });
  if (!services.includes(service))
    throw new CoveyError('not-found', `${name} has no service ${JSON.stringify(service)}.`, { hint });
  if (record.balanced?.services.includes(service))
    throw new CoveyError(
      'refused',
      `The service ${service} of ${name} runs on several nodes, and a link leads to only one.`,
      {
        hint: 'Use the port that the service has on every node.',
      },
    );
  return service;
}

/**
 * Returns the state without the links that match the request.
 * @throws CoveyError `not-found` if none matches
 */
export function withoutRequestedLinks(state: AppState, request: RequestedLink): AppState {
  const { name, record } = state;
  const links = record.links?.filter((link) => !isRequestedLink(state, link, request));
  if (links?.length !== record.links?.length) return withFields(state, { links });
  throw new CoveyError('not-found', `${name} has no such link to ${JSON.stringify(request.target)}.`, {
    hint: `Run \`covey app show ${name}\` to list its links.`,
  });
}
