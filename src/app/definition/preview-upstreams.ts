import { readCaddyfile } from '../../render/caddyfile/app.ts';
import { ForbiddenTargetError } from '../../render/caddyfile/target-checks.ts';
import { validateCaddyfile } from '../../render/caddyfile/validate.ts';
import type { Release } from '../release.ts';

/**
 * Finds upstreams in a preview's CADDYFILE that are not its own containers. Caddy reaches every app
 * on the node, so the preview's site would serve, and write to, whatever they lead to.
 */
export function foreignUpstreams({
  caddyfile,
  containers,
}: Pick<Release, 'caddyfile' | 'containers'>): string[] {
  if (caddyfile === '') return [];
  const file = readCaddyfile(caddyfile);
  const own = new Set(Object.values(containers).map((name) => name.toLowerCase()));
  const faults = (isOwn: (host: string) => boolean) =>
    validateCaddyfile(file, [], isOwn).filter((fault) => fault instanceof ForbiddenTargetError);
  // The other rules for tenants, such as those about files, do not apply to previews.
  const unrelated = new Set(faults(() => true).map(({ message }) => message));
  return faults((host) => own.has(host.replace(/\d+$/, '1')))
    .filter(({ message, target }) => !unrelated.has(message) || /^unix(\+h2c)?\//.test(target))
    .map(({ target }) => `CADDYFILE sends requests to ${target}, outside the preview`);
}
