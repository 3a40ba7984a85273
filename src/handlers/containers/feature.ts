import { containerSteps } from '../../engine/actions/table.ts';
import type { Core, Feature } from '../feature.ts';
import type { ImagesFeature } from '../images/feature.ts';
import type { ReleasesFeature } from '../releases/feature.ts';
import { containerExecHandler, execHandler } from './exec.ts';
import { containerLogsHandler, logsHandler } from './logs.ts';
import { CONTAINER_ACCESS_RULES } from './rules.ts';

/**
 * Starts and stops an app's containers for an operation, and gives access to their logs and shells.
 */
export function containersFeature(
  { config, docker, store, guards: { mounts }, cluster }: Core,
  { compose }: ReleasesFeature,
  { regainImage }: ImagesFeature,
): Feature {
  const { health, cutover } = config;
  const steps = containerSteps.bind({
    compose,
    engine: docker,
    store,
    mounts,
    regainImage,
    dockerConfig: config.docker.config,
    health,
    cutover,
  });
  return {
    rules: CONTAINER_ACCESS_RULES,
    handlers: {
      Cluster: { Logs: logsHandler(cluster), Exec: execHandler(cluster) },
      Peer: {
        ContainerLogs: containerLogsHandler({ ...cluster, engine: docker }),
        ContainerExec: containerExecHandler({ ...cluster, engine: docker }),
      },
    },
    steps: [{ ...steps, redactorOf: compose.redactor }],
  };
}
