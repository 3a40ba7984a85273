import { IMAGE_AGE_PREFIX } from '../../app/keys.ts';
import { recordOf } from '../../cluster/view.ts';
import { clusterCredentialDirs } from '../../config/live-settings.ts';
import { createManifestReader } from '../../docker/images/manifests.ts';
import { createRegistry, type ImageRegistry } from '../../docker/images/registry.ts';
import { createTagLister } from '../../docker/images/registry-api/tags.ts';
import { syncStoredImages } from '../../docker/images/stored-images.ts';
import type { TrackPull } from '../../engine/actions/images.ts';
import type { RegainImage } from '../../engine/actions/start-release.ts';
import { databaseSteps, imageSteps } from '../../engine/actions/table.ts';
import type { AccessFeature } from '../access/index.ts';
import type { DisksFeature } from '../disks/index.ts';
import type { Core, Feature } from '../feature.ts';
import type { ReleasesFeature } from '../releases/index.ts';
import type { TenantsFeature } from '../tenants/index.ts';
import type { VolumesFeature } from '../volumes/index.ts';
import { createDigestCache } from './digest-cache.ts';
import { imageAgeJobs, withImageAges } from './image-ages.ts';
import { createMissingImageFetcher, startImageTransfers } from './image-transfers.ts';
import { createOutdatedCheck } from './outdated.ts';
import { type FindChangedTemplates, outdatedHandler } from './outdated-handlers.ts';
import { IMAGE_ACCESS_RULES } from './rules.ts';
import { createImageComparison } from './same-image.ts';
import { scheduleUpdatesHandler } from './schedule-handler.ts';
import { createScheduledUpdate, type RunScheduledUpdate } from './scheduled-update.ts';
import { withNewerTags } from './tag-check.ts';

export interface ImagesFeature extends Feature {
  registry: ImageRegistry;
  regainImage: RegainImage;
  trackPull: TrackPull;
  update: RunScheduledUpdate;
}

/** Builds images, copies them between nodes, and finds newer ones in their registries. */
export function imagesFeature(
  { config, signal, consul, docker, store, peers, watched, cluster, engine, assembled }: Core,
  { authenticateDelegator }: AccessFeature,
  { tenants }: TenantsFeature,
  { pace }: VolumesFeature,
  { compose }: ReleasesFeature,
  { unusedImages: { trackPull, withoutRemovals } }: DisksFeature,
  findChangedTemplates: FindChangedTemplates,
): ImagesFeature {
  const { node, kv, deployRoot, logger } = cluster;
  const settings = {
    dockerConfig: config.docker.config,
    clusterDockerConfig: clusterCredentialDirs(config).docker,
    socket: config.docker.socket,
  };
  const registry = createRegistry(settings);
  const transfers = startImageTransfers({ ...peers, engine: docker, pace, logger });
  // A transfer omits the layers that other images on this node have.
  const copyImages: typeof transfers.take = (...args) => withoutRemovals(() => transfers.take(...args));
  const copyImagesFromNode = peers.tls && copyImages;
  const checkImages = createOutdatedCheck({
    node,
    view: watched.view.get,
    kv,
    engine: docker,
    deployRoot,
    newest: createDigestCache(registry.digest, signal),
    isSameImage: createImageComparison({ read: createManifestReader(settings), logger, signal }),
  });
  const outdated = withImageAges(checkImages, { kv, view: watched.view.get });
  const outdatedWithTags = withNewerTags(outdated, {
    listTags: createTagLister(settings, docker),
    tenantOf: (app) => recordOf(watched.view.get(), app)?.owner || undefined,
    signal,
  });
  return {
    registry,
    trackPull,
    regainImage: createMissingImageFetcher({
      node,
      members: consul.members,
      take: copyImagesFromNode,
      logger,
    }),
    update: createScheduledUpdate({
      kv,
      engine: docker,
      outdated,
      authenticateDelegator,
      logger,
      deploy: (request, call) => assembled().calls.Deploy(request, call),
    }),
    rules: IMAGE_ACCESS_RULES,
    handlers: {
      Cluster: {
        Outdated: outdatedHandler({ ...cluster, findChangedTemplates }),
        ScheduleUpdates: scheduleUpdatesHandler(engine),
      },
      Peer: {
        Outdated: async (request, call) => ({
          images: await (request.withTags ? outdatedWithTags : outdated)(request, call.signal),
        }),
      },
    },
    steps: [
      imageSteps.bind({
        node,
        address: peers.address,
        compose,
        engine: { ...docker, tagImage: (...args) => withoutRemovals(() => docker.tagImage(...args)) },
        registry,
        trackPull,
        syncRelease: (folder, signal) => syncStoredImages(docker, signal, [folder]),
        store,
        tenants,
        copyImagesFromNode,
        logLimits: config.containerLogs.maxSize === 'off' ? undefined : config.containerLogs,
      }),
      {
        ...databaseSteps.bind({ engine: docker, store, compose, tenants, faults: engine.faults }),
        redactorOf: compose.redactor,
      },
    ],
    tasks: { 'incomplete images': transfers.discardLeftovers },
    jobs: () => [imageAgeJobs(node, outdated)],
    appKeyPrefix: IMAGE_AGE_PREFIX,
    streams: transfers,
  };
}
