import { CoveyError } from '../../lib/errors.ts';
import { checkTargetProblem } from '../../lib/node-ports.ts';
import { parseYamlVariable } from '../../render/yaml.ts';
import { type AppRecord, siteUrls } from '../record.ts';
import { isAppStopped, stoppedSiteIndexes } from '../stopped.ts';

/** The User-Agent header of the requests with which a peer monitors sites. */
export const SITE_CHECK_USER_AGENT = 'covey-site-check';

/** The health checks that are registered with Consul for an app, on its master. */
export interface AppChecks {
  urls: string[];
  /** The app's `service.json`, which replaces the URL checks. Empty if the app has none. */
  definition: string;
}

/**
 * Returns the app's checks: its site addresses and the URLs in CONSUL_CHECK_URLS. A site address
 * with one of the node's own ports is skipped. That is harmless, because sites are served on ports
 * 80 and 443 regardless of the port in their address. An app has no checks while a stop makes one
 * of its sites show the maintenance page.
 */
export function appChecksOf(
  record: Pick<AppRecord, 'urls' | 'check_urls' | 'service_json'> &
    Partial<Pick<AppRecord, 'stopped' | 'ct' | 'caddyfile'>>,
): AppChecks {
  const { stopped, ct = {}, caddyfile = '' } = record;
  if (isAppStopped({ stopped, ct }) || stoppedSiteIndexes({ stopped, ct, caddyfile }).length > 0)
    return { urls: [], definition: '' };
  return {
    urls: [...new Set([...siteUrls(record).filter(isCheckable), ...(record.check_urls ?? [])])],
    definition: record.service_json ?? '',
  };
}

/** A wildcard is not a host that Consul could request. */
const isCheckable = (url: string): boolean =>
  !url.includes('://*.') && (!/^https?:/i.test(url) || checkTargetProblem(url) === undefined);

/**
 * Parses CONSUL_CHECK_URLS: a YAML or JSON list of URLs, or a single URL.
 * @param isOld the release has already run, so the newer limits on check targets do not apply
 * @throws CoveyError `invalid`
 */
export function parseCheckUrls(source: string, { isOld = false } = {}): string[] {
  const value = parseYamlVariable('CONSUL_CHECK_URLS', source);
  const items: unknown[] = Array.isArray(value) ? value : value === null ? [] : [value];
  const faults = items.flatMap((item) => {
    const fault = faultOf(item) ?? (isOld ? undefined : checkTargetProblem(String(item)));
    return fault === undefined ? [] : [`CONSUL_CHECK_URLS ${JSON.stringify(item)}: ${fault}`];
  });
  // The error lists every invalid URL with its problem.
  if (faults.length > 0) throw new CoveyError('invalid', `${faults.join('; ')}.`);
  return items as string[];
}

function faultOf(item: unknown): string | undefined {
  if (typeof item !== 'string' || !URL.canParse(item)) return 'it is not a valid URL';
  if (/\s/.test(item)) return 'it contains whitespace';
  if (!/^https?:$/.test(new URL(item).protocol)) return 'only http and https URLs can be checked';
  // The agent uses the host's resolver, which cannot resolve containers. The check would always
  // fail.
  if (item.includes('$CONTAINER'))
    return 'the Consul agent cannot resolve container names, so use a site address';
  return undefined;
}
