import { unlessInvalid } from '../../lib/errors.ts';
import { parseSiteAddress, type SiteAddress, servedAddresses } from './address.ts';
import { readCaddyfile } from './app.ts';
import { argTexts, type Directive, withoutMatcher } from './ast.ts';
import { acceptsWildcardCertificate, hasCertificateSource } from './on-demand.ts';
import { type CaddyRestriction, restrictionsOf } from './restrictions.ts';
import { withoutSnippets } from './snippets.ts';
import { type CaddyUpstream, proxiesIn } from './upstreams.ts';

/** The effects of a site's `tls` directives. */
interface CaddySiteTls {
  readonly renewalRatio: number | undefined;
  readonly isOnDemand: boolean;
  readonly hasCertificateSource: boolean;
  /** Whether it can use a certificate from the cluster's ACME account, by the CA of sites without `tls`. */
  readonly usesClusterAcme: { readonly withInternalCa: boolean; readonly withAcme: boolean };
  readonly usesClientAuth: boolean;
}

/** A site block as data. */
export interface CaddySiteDescription {
  /** As written. */
  readonly addresses: readonly SiteAddress[];
  /** See `servedAddresses`. */
  readonly served: readonly SiteAddress[];
  /** The upstreams of each proxy directive. */
  readonly proxies: readonly (readonly CaddyUpstream[])[];
  readonly restrictions: readonly CaddyRestriction[];
  readonly tls: CaddySiteTls;
  /** Whether Caddy passes each request to an upstream as soon as it arrives. */
  readonly isDirect: boolean;
  /** Whether it has public names, reads no files, and connects only to public names, as a redirect does. */
  readonly isStandalone: boolean;
}

/** The directives with which Caddy may wait for something else before it proxies a request. */
const WAITING_DIRECTIVES = [
  ...['basic_auth', 'basicauth', 'forward_auth', 'handle_response', 'intercept', 'templates', 'dynamic'],
  ...['request_buffers', 'buffer_requests', 'php_fastcgi', 'lb_try_duration', 'lb_retries', 'handle_errors'],
];

/** Describes the sites of a CADDYFILE. Returns none if it is invalid, which validation and rendering report. */
export function describeCaddyfile(text: string): CaddySiteDescription[] {
  const describe = () => {
    const { sites } = withoutSnippets(readCaddyfile(text));
    const served = servedAddresses(sites);
    return sites.map(({ addresses: words, directives }, index) => {
      const addresses = words.map(parseSiteAddress);
      return {
        addresses,
        served: served[index] ?? [],
        proxies: proxiesIn(directives),
        restrictions: restrictionsOf(directives),
        tls: tlsOf(directives),
        isDirect: !hasDirective(directives, WAITING_DIRECTIVES),
        isStandalone: addresses.every(({ host }) => isPublicName(host)) && !directives.some(needsContainer),
      };
    });
  };
  return unlessInvalid(describe) ?? [];
}

function tlsOf(directives: readonly Directive[]): CaddySiteTls {
  const options = directives.flatMap(({ name, block = [] }) => (name.text === 'tls' ? block : []));
  const ratio = options.find(({ name }) => name.text === 'renewal_window_ratio');
  return {
    renewalRatio: Number(ratio?.args[0]?.text) || undefined,
    isOnDemand: hasDirective(options, ['on_demand']),
    hasCertificateSource: hasCertificateSource(directives),
    usesClusterAcme: {
      withInternalCa: acceptsWildcardCertificate(directives, true),
      withAcme: acceptsWildcardCertificate(directives, false),
    },
    usesClientAuth: hasDirective(options, ['client_auth']),
  };
}

const hasDirective = (directives: readonly Directive[], names: readonly string[]): boolean =>
  directives.some(({ name, block = [] }) => names.includes(name.text) || hasDirective(block, names));

const isPublicName = (host: string): boolean =>
  /\.[a-z][a-z\d-]*$/i.test(host) && !/\.(localhost|internal)$/.test(host);

/** Whether a directive reads files, or connects to anything but a host with a public name. */
function needsContainer(item: Directive): boolean {
  const { name, block = [] } = item;
  if (/^(root|file_server|try_files|templates|php_fastcgi|php_server|dynamic)$/.test(name.text)) return true;
  const isProxy = name.text === 'reverse_proxy' || name.text === 'forward_auth';
  const upstreams =
    name.text === 'to' ? argTexts(item) : isProxy ? withoutMatcher(item).map(({ text }) => text) : [];
  const isExternal = (upstream: string) => isPublicName(upstream.replace(/^\w+:\/\/|(:\d+)?\/?$/g, ''));
  return !upstreams.every(isExternal) || block.some(needsContainer);
}
