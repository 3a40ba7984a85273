import { createHash } from 'node:crypto';

const LINK_RELAY_PREFIX = 'covey-link-';

/** The project is hashed, so that the prefix of one project never matches the relays of another. */
export const linkRelayPrefix = (project: string): string =>
  `${LINK_RELAY_PREFIX}${createHash('sha256').update(project).digest('hex').slice(0, 12)}-`;

export const isLinkRelayOf = (project: string, container: string): boolean =>
  container.startsWith(linkRelayPrefix(project));
