import type { LookupAddress } from 'node:dns';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import * as http from 'node:http';
import * as https from 'node:https';
import { getCACertificates } from 'node:tls';
import { CoveyError } from '../../../lib/errors.ts';
import { type AddressScope, addressScopeOf, isWithinScope } from '../../../lib/ip-addresses.ts';
import { withTimeout } from '../../../lib/timeout.ts';
import { version } from '../../../lib/version.ts';

const REQUEST_TIMEOUT_MS = 20_000;
/** Some registries ignore the page size, and Google's also lists all manifests. */
const MAX_RESPONSE_MIB = 16;

export interface RegistryRequest {
  url: URL;
  method: 'GET' | 'HEAD' | 'POST';
  headers: Record<string, string>;
  body?: string;
}

export interface RegistryResponse {
  url: URL;
  status: number;
  headers: http.IncomingHttpHeaders;
  body: string;
  /** The scope of the address that has responded. */
  scope: AddressScope;
}

/** The connections that requests to a registry may use. */
export interface ConnectionRules {
  /** The most internal kind of address that is allowed. */
  scope: AddressScope;
  /** Allows plain HTTP and any certificate, as Docker does for an insecure registry. */
  isInsecure?: boolean;
  /** Additional CAs, as PEM. */
  authorities?: readonly string[];
}

/** Returns the addresses of a URL's host. Errors: `unavailable`. */
export async function resolveHost({ hostname }: URL): Promise<LookupAddress[]> {
  try {
    return await lookup(hostname.replace(/^\[|\]$/g, ''), { all: true });
  } catch (cause) {
    throw new CoveyError('unavailable', `Cannot resolve ${hostname}.`, { cause });
  }
}

/**
 * Sends one request, without following redirects. It connects only to the addresses that it has
 * checked, so a second DNS response cannot change them. No error quotes the response.
 * Errors: `denied` by the rules, `unavailable`, `timeout`, `failed` if the response is too large.
 */
export async function sendRegistryRequest(
  request: RegistryRequest,
  rules: ConnectionRules,
  signal: AbortSignal,
): Promise<RegistryResponse> {
  const { protocol, host } = request.url;
  if (protocol !== 'https:' && !(protocol === 'http:' && rules.isInsecure))
    throw new CoveyError('denied', `The registry refers to ${protocol}//${host}, which does not use HTTPS.`);
  const addresses = (await resolveHost(request.url)).filter(({ address }) =>
    isWithinScope(address, rules.scope),
  );
  if (addresses.length === 0)
    throw new CoveyError('denied', `covey does not connect to ${host}, because its address is internal.`);
  return await withTimeout(REQUEST_TIMEOUT_MS, signal, async (limit) => {
    try {
      return await exchange(request, rules, addresses, limit);
    } catch (cause) {
      if (cause instanceof CoveyError) throw cause;
      if (limit.aborted) throw new CoveyError('timeout', `${host} did not respond in time.`, { cause });
      const { code = 'no response' } = cause as NodeJS.ErrnoException;
      throw new CoveyError('unavailable', `Cannot connect to ${host} (${code}).`, { cause });
    }
  });
}

async function exchange(
  { url, method, headers, body }: RegistryRequest,
  { isInsecure = false, authorities = [] }: ConnectionRules,
  addresses: LookupAddress[],
  signal: AbortSignal,
): Promise<RegistryResponse> {
  const options: https.RequestOptions & { autoSelectFamily: boolean } = {
    method,
    headers: { ...headers, 'user-agent': `covey/${version}` },
    agent: false,
    signal,
    // With this option, Node.js always asks for a list of addresses.
    autoSelectFamily: true,
    lookup: (_host, _options, done) => process.nextTick(done, null, addresses),
    rejectUnauthorized: !isInsecure,
    ...(authorities.length > 0 && { ca: [...getCACertificates(), ...authorities] }),
  };
  const request = (url.protocol === 'https:' ? https : http).request(url, options);
  // An error is thrown by `once`, or by the response if that has started.
  request.on('error', () => undefined);
  request.end(body);
  try {
    const [response] = (await once(request, 'response', { signal })) as [http.IncomingMessage];
    const { remoteAddress } = response.socket;
    return {
      url,
      status: response.statusCode ?? 0,
      headers: response.headers,
      scope: remoteAddress === undefined ? 'public' : addressScopeOf(remoteAddress),
      body: await readBody(response, url),
    };
  } finally {
    request.destroy();
  }
}

async function readBody(response: AsyncIterable<Buffer>, { host }: URL): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response) {
    bytes += chunk.length;
    if (bytes > MAX_RESPONSE_MIB * 2 ** 20)
      throw new CoveyError('failed', `The response of ${host} is larger than ${MAX_RESPONSE_MIB} MiB.`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}
