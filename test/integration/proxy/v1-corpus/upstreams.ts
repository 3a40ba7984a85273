import { fastcgiUpstream, httpUpstream, type Upstream } from '../upstream.ts';
import type { Placeholders } from './corpus.ts';

/**
 * Starts the upstreams that the corpus calls ONE, TWO and PHP. Nothing listens at DOWN, and VISITOR
 * is this machine's address.
 * @param host the address at which Caddy reaches this machine. The default is the address that
 * containers use, which exists once a container runs.
 */
export async function startUpstreams(host?: string): Promise<{ names: Placeholders; close(): void }> {
  const all = await Promise.all([httpUpstream('one'), httpUpstream('two'), fastcgiUpstream()]);
  const addressOf = ({ address }: Upstream) =>
    host === undefined ? address : address.replace(/^[^:]*/, host);
  const [ONE, TWO, PHP] = all.map(addressOf) as [string, string, string];
  // VISITOR must come last in the map, because its address is a prefix of the upstreams' addresses.
  const VISITOR = ONE.replace(/:.*/, '');
  return {
    names: { ONE, TWO, PHP, DOWN: '127.0.0.1:1', VISITOR },
    close: () => {
      for (const each of all) each.close();
    },
  };
}
