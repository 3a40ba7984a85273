import { lifecycleSteps } from '../../../engine/actions/table.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import type { Core, Feature } from '../../feature.ts';
import type { ImagesFeature } from '../../images/feature.ts';
import type { OperationsFeature } from '../../operations/feature.ts';
import type { ReleasesFeature } from '../../releases/feature.ts';
import type { SecretsFeature } from '../../secrets/feature.ts';
import { unfinishedImportNotices } from './problems.ts';
import { restartHandler } from './restart.ts';
import { LIFECYCLE_ACCESS_RULES } from './rules.ts';
import { startHandler } from './start.ts';
import { stopHandler } from './stop.ts';

export interface LifecycleFeature extends Feature {
  handlers: { Cluster: Pick<RpcHandlers['Cluster'], 'Stop' | 'Start' | 'Restart'> };
}

/** `covey stop`, `covey start` and `covey restart`. */
export function lifecycleFeature(
  { config, docker, proxies, engine }: Core,
  { withProgressLog }: OperationsFeature,
  { vault, files }: SecretsFeature,
  { compose }: ReleasesFeature,
  { regainImage }: ImagesFeature,
): LifecycleFeature {
  const steps = lifecycleSteps.bind({
    engine: docker,
    compose,
    regainImage,
    secrets: files,
    savedSecrets: new Map(),
    cutover: config.cutover,
    caddyContainer: config.caddyContainer,
    proxiesIdle: proxies.idle,
    caddyRequests: proxies.requests,
  });
  return {
    rules: LIFECYCLE_ACCESS_RULES,
    handlers: {
      Cluster: {
        Stop: withProgressLog(stopHandler(engine)),
        Start: withProgressLog(startHandler(engine)),
        Restart: withProgressLog(restartHandler({ ...engine, vault })),
      },
    },
    steps: [{ ...steps, redactorOf: compose.redactor }],
    problems: ({ apps }) => [unfinishedImportNotices(apps)],
  };
}
