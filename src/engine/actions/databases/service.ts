import { posix } from 'node:path';
import { serviceLimitsOf } from '../../../access/service-limits.ts';
import type { ProjectModel, ProjectService } from '../../../app/compose/model.ts';
import type { DatabaseMount } from '../../../app/databases/description.ts';
import type { HelperContainer } from '../../../docker/attached-containers.ts';
import { unescapeDollars } from '../../../docker/compose/model.ts';
import { secretTargetOf } from '../../../docker/compose/secret-files.ts';
import type { TenantRunSettings } from '../../../docker/compose/tenancy.ts';

/** The parts of a compose service that its database server depends on. */
export interface ServiceDefinition
  extends Pick<ProjectService, 'environment' | 'entrypoint' | 'command' | 'user' | 'working_dir'> {
  mounts: (DatabaseMount & { isReadOnly: boolean })[];
  /** Path in the container -> the text of a config that the compose file contains. */
  inlineFiles: Record<string, string>;
  /** The limits that apply to a tenant's containers. */
  confinement: Pick<HelperContainer, 'limits' | 'runtime'>;
}

/**
 * Returns the services of a compose model, by name.
 * @param copies volume -> the volume that takes its place
 */
export function serviceDefinitionsOf(
  model: ProjectModel,
  tenant: TenantRunSettings | undefined,
  copies: Readonly<Record<string, string>> = {},
): Map<string, ServiceDefinition> {
  const { services, volumes, configs, secrets } = unescapeDollars(model);
  const define = (service: ProjectService): ServiceDefinition => {
    const definition: ServiceDefinition = {
      ...service,
      mounts: [],
      inlineFiles: {},
      confinement: tenant ? { limits: serviceLimitsOf(service), runtime: tenant.runtime } : {},
    };
    for (const { type, source, target, read_only: isReadOnly, volume } of service.volumes ?? []) {
      if ((type !== 'volume' && type !== 'bind') || !source || !target) continue;
      const name = volumes?.[source]?.name ?? source;
      definition.mounts.push({
        type,
        source: type === 'volume' ? (copies[name] ?? name) : source,
        subpath: volume?.subpath ?? '',
        target: posix.resolve('/', target),
        isReadOnly: Boolean(isReadOnly),
      });
    }
    for (const config of service.configs ?? []) {
      const { file, content } = configs?.[config.source] ?? {};
      const target = posix.resolve('/', config.target || config.source);
      if (file) definition.mounts.push({ type: 'bind', source: file, subpath: '', target, isReadOnly: true });
      else if (content) definition.inlineFiles[target] = content;
    }
    for (const secret of service.secrets ?? []) {
      const source = secrets?.[secret.source]?.file;
      const target = secretTargetOf(secret);
      if (source) definition.mounts.push({ type: 'bind', source, subpath: '', target, isReadOnly: true });
    }
    return definition;
  };
  return new Map(Object.entries(services).map(([name, service]) => [name, define(service)]));
}
