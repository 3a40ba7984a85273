import { CoveyError } from '../../lib/errors.ts';
import { faultOfAsked } from '../../lib/node-ports.ts';
import { readYaml } from '../../render/yaml.ts';
import { type AppRecord, siteUrls } from '../record.ts';

/** What is registered with Consul for an app, on its master. */
export interface Checks {
  urls: string[];
  /** The app's `service.json`, which stands in for all of that; empty where there is none. */
  definition: string;
}

/**
 * What Consul checks: the site addresses, and the URLs of CONSUL_CHECK_URLS. A site answers at the
 * ports 80 and 443 whatever port its address says, so nothing is lost with one of the node's own.
 */
export function checksOf(record: Pick<AppRecord, 'urls' | 'check_urls' | 'service_json'>): Checks {
  return {
    urls: [...new Set([...siteUrls(record).filter(isAllowed), ...(record.check_urls ?? [])])],
    definition: record.service_json ?? '',
  };
}

const isAllowed = (url: string): boolean => !/^https?:/i.test(url) || faultOfAsked(url) === undefined;

/**
 * Reads CONSUL_CHECK_URLS: URLs in YAML or JSON, or one alone. @throws CoveyError `invalid`
 * @param isOld the release ran before there was a rule where Consul may ask
 */
export function parseCheckUrls(source: string, { isOld = false } = {}): string[] {
  const value = readYaml('CONSUL_CHECK_URLS', source);
  const items: unknown[] = Array.isArray(value) ? value : value === null ? [] : [value];
  const faults = items.flatMap((item) => {
    const fault = faultOf(item) ?? (isOld ? undefined : faultOfAsked(String(item)));
    return fault === undefined ? [] : [`CONSUL_CHECK_URLS ${JSON.stringify(item)}: ${fault}`];
  });
  // Every address of the list with what is wrong with it.
  if (faults.length > 0) throw new CoveyError('invalid', `${faults.join('; ')}.`);
  return items as string[];
}

function faultOf(item: unknown): string | undefined {
  if (typeof item !== 'string' || !URL.canParse(item)) return 'it is not a valid URL';
  if (/\s/.test(item)) return 'it contains whitespace';
  if (!/^https?:$/.test(new URL(item).protocol)) return 'only http and https URLs can be checked';
  // The agent asks the host's resolver, which knows no containers: the check would always fail.
  if (item.includes('$CONTAINER'))
    return 'the Consul agent cannot resolve container names, so use a site address';
  return undefined;
}
