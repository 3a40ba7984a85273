import { CRON_PREFIX } from '../../app/keys.ts';
import { clusterCredentialDirs } from '../../config/live-settings.ts';
import { PEER_CONTAINER } from '../../docker/containers.ts';
import { containerSteps } from '../../engine/actions/table.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Core, Feature } from '../feature.ts';
import type { ImagesFeature } from '../images/index.ts';
import type { ReleasesFeature } from '../releases/index.ts';
import type { SecretsFeature } from '../secrets/index.ts';
import { failoverSetVolumesIn, type VolumesFeature } from '../volumes/index.ts';
import { cronJobs } from './cron-jobs.ts';
import { containerExecHandler, execHandler } from './exec.ts';
import type { RunCopy } from './isolated-copies/copy.ts';
import { createCopyRunner } from './isolated-copies/copy-runner.ts';
import { createLinkTargets } from './isolated-copies/link-targets.ts';
import { containerLogsHandler, logsHandler } from './logs.ts';
import { createActiveRuns } from './one-off/active-runs.ts';
import { containerRunHandler, runHandler } from './one-off/run.ts';
import { createTemporaryContainers } from './one-off/temporary-containers.ts';
import {
  containerConnectHandler,
  findForwardedContainerHandler,
  forwardConnectionHandler,
  portForwardHandler,
} from './port-forward/forward.ts';
import { createSidecarConnector } from './port-forward/sidecar-connection.ts';
import { createNodeSavedLogs } from './previous/node-saved-logs.ts';
import { previousLogsHandler } from './previous/previous-logs.ts';
import { CONTAINER_ACCESS_RULES } from './rules.ts';

export interface ContainersFeature extends Feature {
  runCopy: RunCopy;
}

/**
 * Starts and stops an app's containers for an operation, and gives access to their logs, shells and
 * ports. Also runs one-off containers, cron jobs and isolated copies of apps.
 */
export function containersFeature(
  core: Core,
  { files, vault }: SecretsFeature,
  { compose }: ReleasesFeature,
  { regainImage, trackPull, update }: ImagesFeature,
  { sets }: Pick<VolumesFeature, 'sets'>,
): ContainersFeature {
  const { config, docker: engine, store, guards, watched, cluster } = core;
  const { health, cutover } = config;
  const deps = { ...cluster, engine, compose, regainImage };

  async function relayImage(signal: AbortSignal): Promise<string> {
    const peer = await engine.container(PEER_CONTAINER, { signal });
    if (peer) return peer.imageId;
    throw new CoveyError(
      'refused',
      `The port is not reachable from ${cluster.node}, and a relay needs the image of container ${PEER_CONTAINER}, which does not exist.`,
      { hint: 'Check the port, and make the service listen on 0.0.0.0.' },
    );
  }

  const steps = containerSteps.bind({
    compose,
    engine,
    store,
    mounts: guards.mounts,
    outgoingMoves: guards.outgoingMoves,
    regainImage,
    dockerConfig: config.docker.config,
    clusterDockerConfig: clusterCredentialDirs(config).docker,
    health,
    cutover,
  });
  const savedLogs = createNodeSavedLogs(core, { compose, variables: files.variables });
  const temporary = createTemporaryContainers(deps);
  const runs = createActiveRuns({ ...cluster, temporary });
  watched.view.subscribe(runs.terminateMoved);
  const { keeper } = guards.lease;
  // A command of a paused app waits like the app itself.
  const forbids = (app: string) => keeper.forbids(app) && !keeper.isPaused(app);
  const connectThroughSidecar = createSidecarConnector({ engine, temporary, relayImage });
  const setVolumesOf = (app: string) => failoverSetVolumesIn(watched.view.get(), app);
  const linkTargets = createLinkTargets({ ...cluster, store, docker: engine, vault, sets, setVolumesOf });
  const copies = createCopyRunner({ ...deps, store, health, secrets: files, linkTargets });
  const cron = cronJobs({ ...deps, update });
  return {
    runCopy: copies.run,
    rules: CONTAINER_ACCESS_RULES,
    handlers: {
      Cluster: {
        Logs: logsHandler(cluster),
        PreviousLogs: previousLogsHandler(cluster),
        Exec: execHandler(cluster),
        Run: runHandler(cluster),
        PortForward: portForwardHandler(cluster),
        ForwardConnection: forwardConnectionHandler(cluster),
      },
      Peer: {
        ...savedLogs.handlers,
        SendLinkTarget: linkTargets.send,
        ContainerLogs: containerLogsHandler(deps),
        ContainerExec: containerExecHandler(deps),
        ContainerRun: containerRunHandler({ ...deps, trackPull, runs, forbids }),
        FindForwardedContainer: findForwardedContainerHandler(deps),
        ContainerConnect: containerConnectHandler({ ...deps, connectThroughSidecar }),
      },
    },
    steps: [{ ...steps, redactorOf: compose.redactor }],
    beforeStep: async (app, action, signal) => {
      await Promise.all([runs.beforeStep(app, action, signal), copies.yieldTo(app, action)]);
    },
    aroundStep: savedLogs.saver.aroundStep,
    beforeContainerRemoval: savedLogs.saver.beforeRemoval,
    jobs: () => [cron],
    periodicChecks: cron.checks,
    appKeyPrefix: CRON_PREFIX,
    tasks: {
      'removal of old saved logs': savedLogs.sweepRegularly,
      'removal of temporary containers': async (signal) => {
        for await (const containers of watched.containers.changes(signal))
          if (temporary.mayHaveLeftovers() || containers.some(temporary.isLeftover))
            await temporary.removeLeftovers();
      },
      'isolated copy cleanup': async (signal) => {
        await linkTargets.sweep(signal);
        await copies.keepSwept(signal);
      },
    },
    close: () => savedLogs.saver.flushed().finally(temporary.close),
  };
}
