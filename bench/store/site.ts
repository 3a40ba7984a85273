import { once } from 'node:events';
import { Agent, type IncomingMessage, request } from 'node:http';
import { text } from 'node:stream/consumers';

interface SiteCall {
  /** Makes the request a POST with these fields. */
  form?: Record<string, string>;
  headers?: Record<string, string>;
  /** The expected status. The default is 200. */
  status?: number;
}

/** Sends a request with the site's cookies, and returns the body. Throws if the status is not the expected one. */
export type SiteClient = (path: string, call?: SiteCall) => Promise<string>;

/** Returns a client on node:http, which leaves more of the CPU to the app than `fetch` does. */
export function createSiteClient(origin: string, signal: AbortSignal): SiteClient {
  // The timeout closes an idle connection before the server does.
  const agent = new Agent({ keepAlive: true, timeout: 1_000 });
  const cookies = new Map<string, string>();
  return async (path, { form, headers, status = 200 } = {}) => {
    signal.throwIfAborted();
    const sent = request(origin + path, {
      agent,
      method: form ? 'POST' : 'GET',
      headers: {
        ...headers,
        ...(form && { 'content-type': 'application/x-www-form-urlencoded' }),
        cookie: [...cookies.values()].join('; '),
      },
    }).end(form && new URLSearchParams(form).toString());
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    const body = await text(response);
    for (const each of response.headers['set-cookie'] ?? [])
      cookies.set(each.replace(/=.*/, ''), each.replace(/;.*/, ''));
    if (response.statusCode === status) return body;
    throw new Error(
      `${path} returned status ${response.statusCode} instead of ${status}: ${body.slice(0, 500)}`,
    );
  };
}
