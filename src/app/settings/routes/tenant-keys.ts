import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { ProjectModel, ProjectService } from '../../compose/model.ts';
import { isOnProxyNetwork } from '../../proxy-networks.ts';
import { isTimeZoneFile } from '../data/classify.ts';
import { isStartedService } from './services.ts';

/** The tenant's limits and the node's log limits replace these keys. */
const TUNING_KEYS = `blkio_config cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period cpu_rt_runtime
  cpu_shares cpuset logging mem_swappiness memswap_limit oom_kill_disable oom_score_adj`.split(/\s+/);

/** Most apps work without these keys, but the tenant should know that they are missing. */
const NOTICEABLE_KEYS = ['dns', 'dns_opt', 'dns_search', 'domainname', 'mac_address'];

const PROXY_LABEL = /^(traefik|caddy|haproxy)([._]|$)/;

/** Removes the settings that tenants may not use and that an app does not depend on. */
export function dropForbiddenTenantKeys(model: ProjectModel): Problem[] {
  return Object.entries(model.services).flatMap(([name, service]) => {
    for (const key of TUNING_KEYS) delete service[key];
    for (const label of Object.keys(service.labels ?? {}))
      if (PROXY_LABEL.test(label)) delete service.labels?.[label];
    dropImageTag(model, service);
    const dropped = [...dropNoticeableKeys(model, service), ...dropTimeZoneMounts(service)];
    if (dropped.length === 0 || !isStartedService(service)) return [];
    return createWarning('key-ignored', {
      subject: `service ${name}: ${dropped.join(', ')}`,
      message: `Service ${name} runs without these settings, which tenants cannot use: ${dropped.join(', ')}.`,
    });
  });
}

/** Removes the name of a built image, unless a service without a build needs that name. */
function dropImageTag({ services }: ProjectModel, service: ProjectService): void {
  if (!service.build) return;
  if (service.pull_policy === 'build' || service.pull_policy === 'never') delete service.pull_policy;
  if (!Object.values(services).some(({ image, build }) => !build && image === service.image))
    delete service.image;
}

function dropNoticeableKeys(model: ProjectModel, service: ProjectService): string[] {
  // On Caddy's network, a hostname with a dot could shadow an external host.
  const hasDomainAsName = String(service.hostname).includes('.') && isOnProxyNetwork(model, service);
  const keys = [...NOTICEABLE_KEYS, ...(hasDomainAsName ? ['hostname'] : [])].filter((key) => service[key]);
  for (const key of keys) delete service[key];
  return keys.map((key) => `\`${key}\``);
}

function dropTimeZoneMounts(service: ProjectService): string[] {
  const mounts = service.volumes ?? [];
  const dropped = mounts.filter(({ type, source }) => type === 'bind' && isTimeZoneFile(source ?? ''));
  if (dropped.length > 0) service.volumes = mounts.filter((mount) => !dropped.includes(mount));
  return dropped.map(({ source }) => `the mount of ${source}`);
}
