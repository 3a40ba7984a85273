import { argTexts, type Directive, directive } from './ast.ts';

/**
 * The address in Caddy's own container at which Caddy asks whether it may order a certificate
 * during a handshake (`proxy/caddy/permission.ts`).
 */
export const PERMISSION_ADDRESS = '127.0.0.1:7757';

/** The global option without which Caddy rejects on-demand TLS for a wildcard. */
export const onDemandOption: Directive = directive(
  ['on_demand_tls'],
  [directive(['ask', `http://${PERMISSION_ADDRESS}/`])],
);

/** The options of `tls` with which a site decides itself where its certificates come from. */
const CERTIFICATE_SOURCES: readonly string[] = ['dns', 'issuer', 'get_certificate', 'load', 'on_demand'];

const isTls = ({ name }: Directive): boolean => name.text === 'tls';

/** Whether a site names its certificate files, the internal CA or another certificate source. */
export function hasCertificateSource(directives: readonly Directive[]): boolean {
  return directives.filter(isTls).some((tls) => {
    const args = argTexts(tls);
    const hasOption = (tls.block ?? []).some(({ name }) => CERTIFICATE_SOURCES.includes(name.text));
    return args[0] === 'internal' || args.length === 2 || hasOption;
  });
}

/** The options of `tls` that require another CA, account or key than those of the peer's orders. */
const ORDER_OPTIONS: readonly string[] = ['ca', 'eab', 'key_type', 'reuse_private_keys'];

/** Whether a wildcard site may be served with a certificate that the peer orders by DNS-01. */
export function acceptsWildcardCertificate(directives: readonly Directive[], internalCa: boolean): boolean {
  const own = directives.filter(isTls);
  if (own.length === 0) return !internalCa;
  const options = own.flatMap(({ block = [] }) => block);
  return !hasCertificateSource(own) && !options.some(({ name }) => ORDER_OPTIONS.includes(name.text));
}

/**
 * Makes a wildcard site order one certificate per host, at the first handshake, unless the peer has
 * loaded a wildcard certificate. That needs a DNS challenge, which the standard Caddy cannot perform.
 * @param internalCa whether a site without `tls` uses the internal CA, which can issue wildcards
 */
export function withOnDemandTls(directives: readonly Directive[], internalCa: boolean): readonly Directive[] {
  if (hasCertificateSource(directives)) return directives;
  const onDemand = directive(['on_demand']);
  const own = directives.find(isTls);
  if (own === undefined) return internalCa ? directives : [directive(['tls'], [onDemand]), ...directives];
  return directives.map((item) =>
    item === own ? { ...own, block: [...(own.block ?? []), onDemand] } : item,
  );
}
