import { type Page, requestSite, type SiteRequest } from '../../../lab/http-client.ts';
import * as lab from '../../../lab/lab.ts';
import { NODES, type NodeName, rootCertificate } from '../../e2e/support.ts';

/** An HTTPS client for one site that stores the site's cookies. */
export interface Browser {
  host: string;
  /** Sends one request through a node and returns any response. Does not follow redirects. */
  visit(
    node: NodeName,
    path: string,
    request?: Pick<SiteRequest, 'form' | 'body' | 'headers'>,
  ): Promise<Page>;
  /** Like `visit`, but throws if the status is 400 or higher. */
  ask(node: NodeName, path: string, request?: Pick<SiteRequest, 'form' | 'body' | 'headers'>): Promise<Page>;
}

/** Returns a browser that trusts only the CAs of the lab's machines. */
export async function browser(host: string): Promise<Browser> {
  const ca = (await Promise.all(NODES.map(rootCertificate))).join('\n');
  const cookies = new Map<string, string>();

  const open: Browser['visit'] = async (node, path, { headers, ...request } = {}) => {
    const cookie = [...cookies].map(([name, value]) => `${name}=${value}`).join('; ');
    const page = await requestSite({
      via: await lab.address(node),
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
