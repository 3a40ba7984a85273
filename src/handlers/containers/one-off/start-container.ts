import { projectOf } from '../../../app/identity.ts';
import { deployDirectory } from '../../../app/record.ts';
import type { ExistingRecord } from '../../../cluster/records.ts';
import type { Compose } from '../../../docker/compose/compose.ts';
import type { Engine } from '../../../docker/engine.ts';
import type { ExecSession } from '../../../docker/exec.ts';
import { startWhenThawed } from '../../../docker/exec-gate.ts';
import type { RunRequest } from './request.ts';
import type { ServiceImage } from './service-image.ts';
import type { TemporaryContainer } from './temporary-containers.ts';

export interface OneOffStartDeps {
  deployRoot: string;
  compose: Pick<Compose, 'createOneOffTemplate'>;
  engine: Pick<Engine, 'createFromTemplate' | 'removeContainer' | 'startAttached'>;
}

/** Creates and starts a one-off container from the app's current release on this node. */
export async function startOneOffContainer(
  deps: OneOffStartDeps,
  { name: app, record }: ExistingRecord,
  request: RunRequest & ServiceImage,
  { name, templateName, labels, signal }: TemporaryContainer,
): Promise<ExecSession> {
  const { deployRoot, compose, engine } = deps;
  const { service, image, profiles, tty, size } = request;
  const project = projectOf(app);
  const directory = deployDirectory(deployRoot, app, record);
  const templateOptions = { service, image, profiles, name: templateName, labels, signal };
  const template = await compose.createOneOffTemplate(directory, project, templateOptions);
  await engine.createFromTemplate(name, template, request);
  await engine.removeContainer(templateName, { force: true, anonymousVolumes: true });
  // A snapshot set freezes only the containers that were running when it started.
  return startWhenThawed(project, async () => {
    signal.throwIfAborted();
    return engine.startAttached(name, { signal, tty, size: size ?? undefined });
  });
}
