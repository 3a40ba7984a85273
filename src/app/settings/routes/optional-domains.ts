import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { ProjectModel } from '../model.ts';
import type { DomainSetting } from '../settings.ts';
import { guessUpstream } from './candidates.ts';
import type { LabelTarget } from './labels/site-rules.ts';
import { networkOwnerOf } from './services.ts';

/**
 * Returns the stored domains that the app serves. Nobody has requested an optional domain, which
 * comes from the cluster's base domain. It is therefore omitted if the compose file has sites of its
 * own, or if serving it would need an answer or a change to a service's network mode.
 * @param withhold returns a warning if the optional domain must not lead to this upstream
 */
export function servedDomains(
  model: ProjectModel,
  stored: readonly DomainSetting[],
  hasOwnSite: boolean,
  withhold: (site: LabelTarget) => Problem | undefined,
): { domains: DomainSetting[]; warnings: Problem[] } {
  const requested = stored.filter(({ optional }) => !optional);
  const host = stored.find(({ optional }) => optional)?.host;
  if (host === undefined || hasOwnSite) return { domains: requested, warnings: [] };
  const { candidates, isCertain } = guessUpstream(model, host);
  const [best] = candidates;
  if (best === undefined) return { domains: requested, warnings: [] };
  const owner = model.services[networkOwnerOf(model, best.service)];
  const hasNetworkMode = Boolean(owner?.network_mode);
  // An agent in the network of several nodes, such as a tunnel connector, is not a site.
  if (isCertain && hasNetworkMode && owner?.labels?.['covey.nodes'] !== undefined)
    return { domains: requested, warnings: [] };
  if (isCertain && !hasNetworkMode) {
    const withheld = withhold({ host, path: '', ...best });
    if (withheld === undefined) return { domains: [...stored], warnings: [] };
    return { domains: requested, warnings: requested.length > 0 ? [] : [withheld] };
  }
  const reason = isCertain
    ? `service ${best.service} sets \`network_mode\``
    : 'it could lead to several services or ports';
  const warning = createWarning('setting-unused', {
    subject: host,
    message: `The default domain ${host} is not served, because ${reason}.`,
    fix: `To serve it, choose its port, for example with \`--domain ${host}=${best.service}:${best.port}\`.`,
  });
  return { domains: requested, warnings: requested.length > 0 ? [] : [warning] };
}
