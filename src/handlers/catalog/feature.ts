import { join } from 'node:path';
import { clusterCredentialDirs } from '../../config/live-settings.ts';
import { createShallowCopies } from '../../git/shallow-copies.ts';
import type { Core, Feature } from '../feature.ts';
import type { FindChangedTemplates } from '../images/index.ts';
import { createCatalogs } from './catalogs.ts';
import { createChangedTemplateFinder } from './changes.ts';
import { catalogHandlers } from './handlers.ts';
import { CATALOG_ACCESS_RULES } from './rules.ts';

export interface CatalogFeature extends Feature {
  findChangedTemplates: FindChangedTemplates;
}

/** Reads templates from git repositories. A client deploys a template like any other upload. */
export function catalogFeature({ config, signal, cluster }: Core): CatalogFeature {
  const copies = createShallowCopies(join(config.state, 'catalogs'), {
    sshDirectory: config.git.ssh,
    clusterSshDirectory: clusterCredentialDirs(config).ssh,
  });
  const catalogs = createCatalogs({ kv: cluster.kv, copies, signal });
  return {
    findChangedTemplates: createChangedTemplateFinder(catalogs),
    rules: CATALOG_ACCESS_RULES,
    handlers: { Cluster: catalogHandlers({ kv: cluster.kv, catalogs }) },
  };
}
