import { projectOf } from '../../app/identity.ts';
import { deployDirectory } from '../../app/record.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import type { Compose } from '../../docker/compose/compose.ts';
import { declaredImagesOf } from '../../docker/compose/pinned.ts';
import { readPinnedModel } from '../../docker/compose/release-files.ts';
import type { Engine } from '../../docker/engine.ts';
import type { ExecSession } from '../../docker/exec.ts';
import { startWhenThawed } from '../../docker/exec-gate.ts';
import type { RegainImage } from '../../engine/actions/containers.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { RunRequest } from './request.ts';
import type { TemporaryContainer } from './temporary-containers.ts';

export interface OneOffStartDeps {
  deployRoot: string;
  compose: Pick<Compose, 'createOneOffTemplate'>;
  engine: Pick<Engine, 'imageId' | 'createFromTemplate' | 'removeContainer' | 'startAttached'>;
  regainImage: RegainImage;
}

/** Creates and starts a one-off container from the app's current release on this node. */
export async function startOneOffContainer(
  deps: OneOffStartDeps,
  { name: app, record }: ExistingRecord,
  request: RunRequest,
  { name, templateName, labels, signal }: TemporaryContainer,
): Promise<ExecSession> {
  const { deployRoot, compose, engine } = deps;
  const { service, tty, size } = request;
  const project = projectOf(app);
  const directory = deployDirectory(deployRoot, app, record);
  const image = pinnedImageOf(await readPinnedModel(directory), request);
  if ((await engine.imageId(image, { signal })) === undefined && !(await deps.regainImage(image, signal))) {
    throw new CoveyError(
      'not-found',
      `The image of service ${service} of ${app} no longer exists on any node.`,
      {
        hint: 'Deploy the app again.',
      },
    );
  }
  const templateOptions = { service, name: templateName, labels, signal };
  const template = await compose.createOneOffTemplate(directory, project, templateOptions);
  await engine.createFromTemplate(name, template, request);
  await engine.removeContainer(templateName, { force: true, anonymousVolumes: true });
  // A snapshot set freezes only the containers that were running when it started.
  return startWhenThawed(project, async () => {
    signal.throwIfAborted();
    return engine.startAttached(name, { signal, tty, size: size ?? undefined });
  });
}

/** Only pinned images may run. Any other name could refer to the local image of another app. */
function pinnedImageOf(model: unknown, { app, service }: RunRequest): string {
  const images = new Map(Object.entries(declaredImagesOf(model ?? {}, projectOf(app))));
  const pinned = images.get(service)?.pinned;
  if (pinned !== undefined) return pinned;
  const runnable = [...images].filter(([, image]) => image.pinned !== undefined).map(([name]) => name);
  if (runnable.length === 0) {
    throw new CoveyError(
      'refused',
      `The release of ${app} is missing, or an older covey has not pinned its images.`,
      {
        hint: 'Deploy the app once, and run the command again.',
      },
    );
  }
  const hint = `Choose one of these services: ${runnable.join(', ')}.`;
  if (!images.has(service)) throw new CoveyError('not-found', `${app} has no service ${service}.`, { hint });
  throw new CoveyError(
    'refused',
    `The release of ${app} has no image for service ${service}, because its profile is not enabled.`,
    { hint },
  );
}
