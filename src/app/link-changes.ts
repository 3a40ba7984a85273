import { randomBytes } from 'node:crypto';
import { CoveyError } from '../lib/errors.ts';
import { shellQuote } from '../lib/shell-quote.ts';
import type { AppState } from './description/row.ts';
import { linkTargetFieldsOf } from './link-target.ts';
import { type AppLink, linkAddressOf, linkHostOf } from './links.ts';
import type { NamedRecord } from './record.ts';

/** Each link has a socket and sections in HAProxy on every node. */
const MAX_LINKS = 20;

type RequestedLink = { target: string; service: string; port: number };

/**
 * Returns an app's links with the requested one. An existing link is kept with its host name, and a
 * broken one with the same address is replaced.
 * @throws CoveyError `invalid`, `not-found`, `refused`, or `conflict` if the host name is in use
 */
export function withRequestedLink(client: AppState, target: NamedRecord, request: RequestedLink): AppLink[] {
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
  if (siblings.some((link) => link.port === port)) return current;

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
  return [...others, link];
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
 * Returns an app's links without those that match the request. A target that no longer exists has
 * the name under which it was linked.
 * @throws CoveyError `not-found` if none matches
 */
export function withoutRequestedLinks(
  { name, record, targetOf }: AppState,
  { target, service, port }: RequestedLink,
): AppLink[] {
  const current = record.links ?? [];
  const matches = (link: AppLink) =>
    (targetOf(link)?.name ?? link.app) === target &&
    ['', link.service].includes(service) &&
    [0, link.port].includes(port);
  if (current.some(matches)) return current.filter((link) => !matches(link));
  throw new CoveyError('not-found', `${name} has no such link to ${JSON.stringify(target)}.`, {
    hint: `Run \`covey app show ${name}\` to list its links.`,
  });
}
