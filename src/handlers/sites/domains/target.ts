import type { AppRecord } from '../../../app/record.ts';
import { parseDomain } from '../../../app/settings/domain.ts';
import { type ClusterView, type RecordedApp, recordedAppsIn } from '../../../cluster/view.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { probeHostOf, wildcardFor } from '../../../render/wildcards.ts';
import type { Caller } from '../../../rpc/handler.ts';
import { type TlsHost, tlsHostsOf } from '../../certificates/index.ts';
import { sitesOnHost } from '../targets.ts';

/** The host of a domain check, and the site that serves it. */
export interface DomainTarget {
  /** A host or a wildcard. */
  host: string;
  /** The URL to request. Its path is the site's own, so a caller cannot choose it. */
  url: URL;
  /** Undefined if no app serves the address. */
  app: RecordedApp | undefined;
  /** Undefined unless an app serves the host over HTTPS. */
  tls: TlsHost | undefined;
}

const MAX_ADDRESS_CHARS = 2_000;
const SYNTAX_HINT = 'Use HOST or HOST/PATH, such as shop.example.com.';

/** Parses `HOST[/PATH]`, or a URL that was copied from a browser. Errors: `invalid`. */
function parseAddress(text: string): { host: string; path: string } {
  const [, host = '', path = ''] = /^(?:https?:\/\/)?([^/?#]*)([^?#]*)/i.exec(text.trim()) ?? [];
  if (text.length > MAX_ADDRESS_CHARS || /[=@]/.test(host))
    throw new CoveyError('invalid', 'The address to check is not a valid host.', { hint: SYNTAX_HINT });
  try {
    return { host: parseDomain(host).host, path };
  } catch (cause) {
    throw new CoveyError('invalid', asCoveyError(cause).message, { cause, hint: SYNTAX_HINT });
  }
}

function tlsHostFor(record: AppRecord, host: string): TlsHost | undefined {
  const sites = tlsHostsOf(record);
  return sites.find((site) => site.host === host) ?? sites.find((site) => site.host === wildcardFor(host));
}

/**
 * Finds the site to check. Without a path, it is the caller's site with the shortest path.
 * @throws CoveyError `invalid`, or `not-found` if the caller is a tenant and the site is not theirs
 */
export function findDomainTarget(view: ClusterView, text: string, { tenant }: Caller): DomainTarget {
  const { host, path } = parseAddress(text);
  const sites = sitesOnHost(view, host).flatMap(({ app: name, url }) => {
    const app = recordedAppsIn(view).find((each) => each.name === name);
    return app ? [{ app, prefix: url.pathname.replace(/\*.*/, '') }] : [];
  });
  const isVisible = ({ app }: { app: RecordedApp }): boolean => !tenant || app.record.owner === tenant.name;
  const site =
    path.length > 1 ? sites.find(({ prefix }) => path.startsWith(prefix)) : sites.findLast(isVisible);
  // The error is the same for another owner's host and for an unused one.
  if (tenant && !(site && isVisible(site)))
    throw new CoveyError('not-found', `None of your apps serves ${host}${path}.`, {
      hint: "Run `covey domain list APP` to list an app's domains.",
    });
  const tls = site && tlsHostFor(site.app.record, host);
  const url = new URL(`${site && !tls ? 'http' : 'https'}://${probeHostOf(host)}`);
  url.pathname = site?.prefix ?? '/';
  return { host, url, app: site?.app, tls };
}
