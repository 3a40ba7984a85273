import { clusterMethods } from '../../rpc/proto.ts';
import { findDeployedApp, listApps } from '../names/resolve.ts';
import type { CliSession } from '../session.ts';

export interface Candidate {
  readonly value: string;
  readonly description: string;
}

/** Names that a peer provides. A prefix is a name followed by ":". */
export interface NameQuery {
  readonly kind: 'nodes' | 'apps' | 'app-prefixes' | 'services' | 'service-prefixes' | 'sites';
  /** The typed name of the app whose services or sites are requested. */
  readonly app: string | undefined;
}

export async function listNames({ kind, app }: NameQuery, session: CliSession): Promise<Candidate[]> {
  const suffix = kind === 'app-prefixes' || kind === 'service-prefixes' ? ':' : '';
  if (kind === 'nodes') {
    const { nodes } = await session.connection.call(clusterMethods.Nodes, {}, { signal: session.signal });
    return nodes.map(({ name, state }) => ({ value: name, description: state }));
  }
  if (kind === 'apps' || kind === 'app-prefixes') {
    const apps = await listApps(session);
    return apps.map(({ name, master }) => ({ value: `${name}${suffix}`, description: `on ${master}` }));
  }
  if (app === undefined) return [];
  const { services, urls } = await findDeployedApp(app, session, 'any');
  const values = kind === 'sites' ? urls.map((url) => url.replace(/^https?:\/\//, '')) : services;
  return [...new Set(values)].map((value) => ({ value: `${value}${suffix}`, description: '' }));
}
