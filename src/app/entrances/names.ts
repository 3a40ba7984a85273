// The names with which a command opens entrances, as in `--open`.
import { CoveyError } from '../../lib/errors.ts';
import { coversHost, EVERY_SITE, splitProtectedSite } from '../../render/protection.ts';
import { parseProtectedPort } from '../protection.ts';

const MAX_NAMES = 200;

/**
 * Returns the names without the scheme and the final slash of a URL.
 * @throws CoveyError `invalid`, also for an empty name, which is often an unset shell variable
 */
export function parseEntranceNames(texts: readonly string[]): string[] {
  const hint = 'Use a site, a port or a network, as `covey domain list APP` shows them.';
  if (texts.length > MAX_NAMES)
    throw new CoveyError('invalid', `A request can open at most ${MAX_NAMES} entrances.`, { hint });
  return texts.map((text) => {
    const name = text.replace(/^https?:\/\//i, '').replace(/\/$/, '');
    if (/^[\w*][!-~]{0,499}$/.test(name)) return name;
    throw new CoveyError('invalid', `${JSON.stringify(text.slice(0, 100))} is not the name of an entrance.`, {
      hint,
    });
  });
}

/** A port that an `Up` request publishes, or for which it sets an allowlist, is opened on purpose too. */
export function entrancesOpenedBy(request: {
  open?: readonly string[];
  publish?: readonly number[];
  protect?: readonly string[];
}): string[] {
  const { open = [], publish = [], protect = [] } = request;
  return [
    ...open,
    ...[...publish, ...protect.flatMap((entry) => parseProtectedPort(entry) ?? [])].map(String),
  ];
}

/** Whether `name` is the site itself, a shorter path of its host, or a pattern that covers it. */
export function namesSite(name: string, site: { host: string; path: string }): boolean {
  const { host, path } = splitProtectedSite(name.toLowerCase());
  return (host === EVERY_SITE || coversHost(host, site.host)) && site.path.toLowerCase().startsWith(path);
}

/** Whether `name` is the port or a range with it. Like `--unpublish`, it applies to every protocol. */
export function namesPort(name: string, port: number): boolean {
  const [, first, last = first] = /^(\d+)(?:-(\d+))?(?:\/[a-z]+)?$/.exec(name) ?? [];
  return Number(first) <= port && port <= Number(last);
}
