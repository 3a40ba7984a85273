import type { Page, SiteRequest } from '../../lab/http-client.ts';
import { NODES, type NodeName, requestVia, rootCertificate } from '../e2e/support.ts';

type BrowserRequest = Pick<SiteRequest, 'form' | 'body' | 'headers' | 'signal'>;

/** An HTTPS client for one site that stores the site's cookies. */
export interface Browser {
  host: string;
  /** Sends one request through a node and returns any response. Does not follow redirects. */
  visit(node: NodeName, path: string, request?: BrowserRequest): Promise<Page>;
  /** Like `visit`, but throws if the status is 400 or higher. */
  ask(node: NodeName, path: string, request?: BrowserRequest): Promise<Page>;
}

/**
 * Returns a browser that trusts only the CAs of the lab's machines.
 * @param send replaces the direct connection to a node
 */
export async function browser(host: string, send = requestVia): Promise<Browser> {
  const ca = (await Promise.all(NODES.map(rootCertificate))).join('\n');
  const cookies = new Map<string, string>();

  const open: Browser['visit'] = async (node, path, { headers, ...request } = {}) => {
    const cookie = [...cookies].map(([name, value]) => `${name}=${value}`).join('; ');
    const page = await send(node, {
      host,
      path,
      ca,
      headers: { ...headers, ...(cookie && { cookie }) },
      ...request,
    });
    for (const each of [page.headers['set-cookie'] ?? []].flat()) {
      const [, name, value] = /^([^=]+)=([^;]*)/.exec(each) ?? [];
      if (name !== undefined && value !== undefined) cookies.set(name, value);
    }
    return page;
  };
  return {
    host,
    visit: open,
    ask: async (node, path, request) => {
      const page = await open(node, path, request);
      if (page.status < 400) return page;
      throw new Error(`https://${host}${path} through ${node}: ${page.status} ${page.body.slice(0, 500)}`);
    },
  };
}

/** Returns a page's body. Throws if its status is another one, such as that of a redirect to the login. */
export function bodyOf({ status, headers, body }: Page, expectedStatus = 200): string {
  if (status === expectedStatus) return body;
  throw new Error(
    `Expected status ${expectedStatus}, but got ${status} ${headers.location ?? body.slice(0, 500)}`,
  );
}

/** Returns the value of a form's hidden field. */
export function hiddenField(page: Page, name: string): string {
  const value = new RegExp(`name="${name}" value="([^"]+)"`).exec(bodyOf(page))?.[1];
  if (value === undefined) throw new Error(`The page has no field ${name}: ${page.body.slice(0, 500)}`);
  return value;
}
