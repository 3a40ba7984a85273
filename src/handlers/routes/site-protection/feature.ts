import { once } from 'node:events';
import { siteAccessSocket } from '../../../proxy/caddy/protection.ts';
import type { AccessFeature } from '../../access/feature.ts';
import type { Core, Feature } from '../../feature.ts';
import type { ReleasesFeature } from '../../releases/feature.ts';
import type { SecretsFeature } from '../../secrets/feature.ts';
import { createSiteAccessCheck } from './access-check.ts';
import { serveSiteAccess } from './access-server.ts';
import { createExposedSitesCheck } from './exposed-sites.ts';
import { protectHandler } from './protect.ts';
import { SITE_PROTECTION_ACCESS_RULES } from './rules.ts';
import { createSiteSignerLoader } from './signing.ts';
import { openSiteHandler } from './single-sign-on.ts';

/** `covey domain protect`, and the check of each request for a protected site or a private preview. */
export function siteProtectionFeature(
  { config, settings, watched, cluster, engine }: Core,
  { admission, authenticateTokenId }: AccessFeature,
  { vault }: SecretsFeature,
  { compose }: ReleasesFeature,
): Feature {
  const { logger } = cluster;
  const loadSigner = createSiteSignerLoader(vault, logger);
  const check = createSiteAccessCheck({
    view: watched.view.get,
    loadSigner,
    authenticateToken: (token) => admission.recognise({ token }),
    authenticateTokenId,
    webUi: () => {
      const { issuer, sites } = settings.login.get();
      return issuer === undefined ? undefined : sites[0];
    },
  });
  return {
    rules: SITE_PROTECTION_ACCESS_RULES,
    handlers: {
      Cluster: { Protect: protectHandler(engine), OpenSite: openSiteHandler(cluster, loadSigner) },
    },
    periodicChecks: [createExposedSitesCheck({ ...engine, compose, view: watched.view.get })],
    tasks: {
      'protected sites': async (signal) => {
        const server = await serveSiteAccess(check, siteAccessSocket(config.run), logger);
        if (!signal.aborted) await once(signal, 'abort');
        await server.close();
      },
    },
  };
}
