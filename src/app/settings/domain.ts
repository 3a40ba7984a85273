import { domainToASCII } from 'node:url';
import { CoveyError } from '../../lib/errors.ts';
import type { DomainSetting } from './settings.ts';

const SYNTAX_HINT =
  'Use HOST[/PATH][=SERVICE[:PORT]], such as shop.example.com or shop.example.com/api=api:3000.';

const HOST_LABEL = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;
const MAX_HOST_CHARS = 253;

/** None of these characters has a meaning in a Caddyfile, a compose file or a path matcher. */
const PATH_SEGMENT = /^[\w.~@+-]+$/;
const MAX_PATH_CHARS = 200;

const SERVICE_NAME = /^[\w.-]+$/;

type Reject = (reason: string, hint?: string) => CoveyError;

/**
 * Parses `HOST[/PATH][=SERVICE[:PORT]]`. The part after `=` may also be `:PORT` or `PORT`. A leading
 * `https://` and a trailing `/` or `/*` are ignored. The host is returned in lower case and ASCII.
 * @throws CoveyError `invalid`
 */
export function parseDomain(text: string): DomainSetting {
  const reject: Reject = (reason, hint = SYNTAX_HINT) =>
    new CoveyError('invalid', `The domain ${JSON.stringify(text.slice(0, 300))} ${reason}.`, { hint });
  const [site = '', upstream] = text.trim().split(/=(.*)/s);
  const address = site.replace(/^https:\/\//i, '');
  if (address.includes('://'))
    throw reject('has a scheme other than https://', 'Omit the scheme. covey serves domains over HTTPS.');
  const [host = '', path = ''] = address.split(/\/(.*)/s);
  return {
    host: parseHost(host, reject),
    path: parsePath(path, reject),
    ...(upstream !== undefined && parseUpstream(upstream, reject)),
  };
}

/** The variable with which a compose file or its `.env` can refer to the app's domain. */
export const DOMAIN_VARIABLE = 'COVEY_DOMAIN';

/** Returns that variable, unless no domain is a whole host. A requested one precedes the default domain. */
export function domainVariableOf(domains: readonly DomainSetting[] = []): Map<string, string> {
  const hosts = domains.filter(({ host, path }) => path === '' && !host.startsWith('*'));
  const main = hosts.find(({ optional }) => !optional) ?? hosts[0];
  return new Map(main ? [[DOMAIN_VARIABLE, main.host]] : []);
}

/** Returns `HOST[/PATH]`, which identifies a domain within an app. */
export const domainAddress = ({ host, path }: Pick<DomainSetting, 'host' | 'path'>): string =>
  `${host}${path}`;

/** Returns the text that `parseDomain` turns into the same domain. */
export function formatDomain(domain: DomainSetting): string {
  const { service, port } = domain;
  const upstream = `${service ?? ''}${port === undefined ? '' : `:${port}`}`;
  if (upstream === '') return domainAddress(domain);
  // Without the colon, a service name of digits would be read as a port.
  return `${domainAddress(domain)}=${upstream}${/^\d+$/.test(upstream) ? ':' : ''}`;
}

function parseHost(written: string, reject: Reject): string {
  if (written === '') throw reject('has no hostname');
  if (/:\d*$/.test(written))
    throw reject(
      'has a port in its hostname',
      "Clients always connect to port 443. To choose the container's port, use HOST=SERVICE:PORT.",
    );
  const isWildcard = written.startsWith('*.');
  const name = written
    .slice(isWildcard ? 2 : 0)
    .replace(/\.$/, '')
    .toLowerCase();
  if (name.includes('*'))
    throw reject('has a misplaced wildcard', 'Use `*` only as the first label, as in *.example.com.');
  // `domainToASCII` drops some characters and decodes others, so it gets only letters and digits.
  const isInternational = /[^\p{ASCII}]/u.test(name) && /^[\p{L}\p{M}\p{N}.-]+$/u.test(name);
  const host = isInternational ? domainToASCII(name) : name;
  const labels = host.split('.');
  if (host.length > MAX_HOST_CHARS || !labels.every((label) => HOST_LABEL.test(label)))
    throw reject('has an invalid hostname');
  if (/^\d+$/.test(labels.at(-1) ?? ''))
    throw reject('is an IP address', 'Use a hostname, because the nodes route requests by name.');
  if (labels.length < 2) throw reject('is not a full hostname');
  return isWildcard ? `*.${host}` : host;
}

/** @param written the path without its first slash */
function parsePath(written: string, reject: Reject): string {
  const path = `/${written}`.replace(/\/\*?$/, '');
  const segments = path.split('/').slice(1);
  const isValid = (segment: string) => PATH_SEGMENT.test(segment) && !/^\.\.?$/.test(segment);
  if (path.length <= MAX_PATH_CHARS && segments.every(isValid)) return path;
  throw reject(
    'has an invalid path',
    `Use a prefix such as /api, with at most ${MAX_PATH_CHARS} letters, digits and the characters . _ ~ @ + -.`,
  );
}

function parseUpstream(written: string, reject: Reject): Pick<DomainSetting, 'service' | 'port'> {
  const [service = '', port = ''] = /^\d+$/.test(written) ? ['', written] : written.split(/:(.*)/s);
  if (service === '' && port === '') throw reject('has no service or port after "="');
  if (service !== '' && !SERVICE_NAME.test(service)) throw reject('has an invalid service name');
  if (port !== '' && !(/^\d{1,5}$/.test(port) && Number(port) > 0 && Number(port) < 65_536))
    throw reject('has an invalid port', 'Use the port on which the container listens, from 1 to 65535.');
  return { ...(service !== '' && { service }), ...(port !== '' && { port: Number(port) }) };
}
