import { clusterCredentialDirs } from '../../config/live-settings.ts';
import { containerSteps } from '../../engine/actions/table.ts';
import type { Core, Feature } from '../feature.ts';
import type { ImagesFeature } from '../images/feature.ts';
import type { ReleasesFeature } from '../releases/feature.ts';
import type { SecretsFeature } from '../secrets/feature.ts';
import { containerExecHandler, execHandler } from './exec.ts';
import { containerLogsHandler, logsHandler } from './logs.ts';
import { createNodeSavedLogs } from './previous/node-saved-logs.ts';
import { previousLogsHandler } from './previous/previous-logs.ts';
import { CONTAINER_ACCESS_RULES } from './rules.ts';

/**
 * Starts and stops an app's containers for an operation, and gives access to their logs and shells.
 */
export function containersFeature(
  core: Core,
  { files }: SecretsFeature,
  { compose }: ReleasesFeature,
  { regainImage }: ImagesFeature,
): Feature {
  const { config, docker, store, cluster } = core;
  const { mounts } = core.guards;
  const { health, cutover } = config;
  const steps = containerSteps.bind({
    compose,
    engine: docker,
    store,
    mounts,
    regainImage,
    dockerConfig: config.docker.config,
    clusterDockerConfig: clusterCredentialDirs(config).docker,
    health,
    cutover,
  });
  const savedLogs = createNodeSavedLogs(core, { compose, variables: files.variables });
  return {
    ...savedLogs.hooks,
    rules: CONTAINER_ACCESS_RULES,
    handlers: {
      Cluster: {
        Logs: logsHandler(cluster),
        PreviousLogs: previousLogsHandler(cluster),
        Exec: execHandler(cluster),
      },
      Peer: {
        ...savedLogs.handlers,
        ContainerLogs: containerLogsHandler({ ...cluster, engine: docker }),
        ContainerExec: containerExecHandler({ ...cluster, engine: docker }),
      },
    },
    steps: [{ ...steps, redactorOf: compose.redactor }],
  };
}
