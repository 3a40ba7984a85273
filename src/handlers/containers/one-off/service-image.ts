import { createHash } from 'node:crypto';
import type { ProjectModel } from '../../../app/compose/model.ts';
import { CACHE_LABEL } from '../../../app/definition/compose.ts';
import { projectOf } from '../../../app/identity.ts';
import { deployDirectory } from '../../../app/record.ts';
import type { ExistingRecord } from '../../../cluster/records.ts';
import type { Compose } from '../../../docker/compose/compose.ts';
import { type DeclaredImage, declaredImagesOf } from '../../../docker/compose/pinned.ts';
import { readPinnedModel } from '../../../docker/compose/release-files.ts';
import type { Engine } from '../../../docker/engine.ts';
import { retainedImageRepository } from '../../../docker/images/image-name.ts';
import type { TrackPull } from '../../../engine/actions/images.ts';
import type { RegainImage } from '../../../engine/actions/start-release.ts';
import { CoveyError, serviceNotFoundError } from '../../../lib/errors.ts';

export interface ServiceImageDeps {
  deployRoot: string;
  compose: Pick<Compose, 'pull' | 'build'>;
  engine: Pick<Engine, 'imageId' | 'tagImage' | 'untagImage'>;
  regainImage: RegainImage;
  trackPull: TrackPull;
}

export interface ServiceImage {
  /** A tag of this app. Any other name could refer to the local image of another app. */
  image: string;
  /** The profiles with which Compose loads an inactive service and its dependencies. */
  profiles: readonly string[];
}

interface ImageRequest {
  service: string;
  signal: AbortSignal;
  onLine(line: string): void;
}

/**
 * Provides the image for a one-off container on this node. A release has none for a service whose
 * profile is not enabled, so the first run pulls or builds it, as `docker compose run` does.
 * Errors: `not-found`, `refused`, and those of `Compose`.
 */
export async function provideServiceImage(
  deps: ServiceImageDeps,
  { name: app, record }: ExistingRecord,
  request: ImageRequest,
): Promise<ServiceImage> {
  const { service, signal } = request;
  const project = projectOf(app);
  const directory = deployDirectory(deps.deployRoot, app, record);
  const model = (await readPinnedModel(directory)) ?? { services: {} };
  const images = new Map(Object.entries(declaredImagesOf(model, project)));
  const declared = declaredImageOf(images, app, service);
  const loaded = [...images].filter(([name, { pinned }]) => pinned || name === service);
  const profiles = declared.pinned ? [] : loaded.flatMap(([name]) => model.services[name]?.profiles ?? []);
  if (!declared.pinned) assertSelfContained(model, images, service);
  const isSame = ({ name, platform }: DeclaredImage) =>
    name === declared.name && platform === declared.platform;
  const pinned = declared.pinned ?? [...images.values()].find((each) => each.pinned && isSame(each))?.pinned;
  if (pinned !== undefined) {
    if ((await deps.engine.imageId(pinned, { signal })) || (await deps.regainImage(pinned, signal)))
      return { image: pinned, profiles };
    throw new CoveyError(
      'not-found',
      `The image of service ${service} of ${app} no longer exists on any node.`,
      {
        hint: 'Deploy the app again.',
      },
    );
  }
  // Only a deploy checks a tenant's limits for images.
  if (record.owner) throw inactiveServiceError(service, "only a deploy can pull or build a tenant's image");
  // The next deploy removes this tag, because its release does not list it.
  const key = createHash('sha256').update(`${directory} ${service}`).digest('hex').slice(0, 32);
  const image = `${retainedImageRepository(project)}:run-${key}`;
  if ((await deps.engine.imageId(image, { signal })) === undefined)
    await pullOrBuildImage(deps, { ...request, directory, project, declared, image, profiles });
  return { image, profiles };
}

function declaredImageOf(
  images: ReadonlyMap<string, DeclaredImage>,
  app: string,
  service: string,
): DeclaredImage {
  if (![...images.values()].some(({ pinned }) => pinned))
    throw new CoveyError(
      'refused',
      `The release of ${app} is missing, or an older covey has not pinned its images.`,
      {
        hint: 'Deploy the app once, and run the command again.',
      },
    );
  const declared = images.get(service);
  if (declared) return declared;
  throw serviceNotFoundError(app, service, images.keys());
}

/** Checks that an inactive service needs no container or data that the release does not manage. */
function assertSelfContained(
  { services, volumes }: ProjectModel,
  images: ReadonlyMap<string, DeclaredImage>,
  service: string,
): void {
  const isActive = (name: string) => images.get(name)?.pinned !== undefined;
  const missing = Object.entries(services[service]?.depends_on ?? {})
    .filter(([name, dependency]) => !isActive(name) && Object(dependency).required !== false)
    .map(([name]) => name)
    .join(', ');
  if (missing !== '')
    throw new CoveyError(
      'refused',
      `Service ${service} depends on ${missing}, whose profile is not enabled.`,
      {
        hint: `Remove \`profiles\` from ${missing} in the compose file, and deploy again.`,
      },
    );
  const volumesOf = (name: string) =>
    (services[name]?.volumes ?? []).flatMap(({ type, source }) =>
      type === 'volume' && source ? [source] : [],
    );
  const managed = Object.keys(services).filter(isActive).flatMap(volumesOf);
  const own = volumesOf(service).find(
    (key) => !managed.includes(key) && !volumes?.[key]?.external && !volumes?.[key]?.labels?.[CACHE_LABEL],
  );
  if (own !== undefined)
    throw inactiveServiceError(service, `its volume ${own} would not be replicated, moved or backed up`);
}

const inactiveServiceError = (service: string, reason: string): CoveyError =>
  new CoveyError(
    'refused',
    `Cannot run service ${service}, because its profile is not enabled, and ${reason}.`,
    {
      hint: `Replace \`profiles\` of ${service} with \`scale: 0\` in the compose file, and deploy again. The service then belongs to the release, but does not start.`,
    },
  );

async function pullOrBuildImage(
  { compose, engine, trackPull }: ServiceImageDeps,
  request: ImageRequest & ServiceImage & { directory: string; project: string; declared: DeclaredImage },
): Promise<void> {
  const { directory, project, service, declared, image, profiles, signal, onLine } = request;
  const { name, isBuilt, isNamed, pullPolicy } = declared;
  const options = { services: [service], profiles, signal, onLine };
  if (isBuilt) {
    onLine(`covey: Building the image of service ${service}.`);
    await compose.build(directory, project, { ...options, alias: () => image });
    if (!isNamed) await engine.untagImage(name, { signal });
    return;
  }
  const missing = pullPolicy !== 'always';
  await trackPull([name], () => compose.pull(directory, project, { ...options, missing }), signal);
  const id = await engine.imageId(name, { signal });
  if (id !== undefined) return engine.tagImage(id, image, { signal });
  throw new CoveyError(
    'not-found',
    `Image ${name} of service ${service} is not on this node, and its \`pull_policy\` prevents a pull.`,
    { hint: 'Load the image on the node manually, or change `pull_policy`.' },
  );
}
