import type { CliSession } from '../session.ts';
import type { DiscoveredProject } from './discover/discover.ts';
import type { ImportFlags } from './flags.ts';
import type { RemoteHost } from './remote.ts';

/** The two ends of an import. */
export interface ImportContext {
  session: CliSession;
  host: RemoteHost;
  project: DiscoveredProject;
  flags: ImportFlags;
}

/** Returns `USER@HOST:DIRECTORY`, by which an unfinished import is recognized. */
export const importSourceOf = ({ host, project }: Pick<ImportContext, 'host' | 'project'>): string =>
  `${host.name}:${project.root}`;
