import { hasKeyTrait, type KeyPath } from '../../app/compose/keys.ts';
import type { ProjectModel } from '../../app/compose/model.ts';
import { CoveyError } from '../../lib/errors.ts';
import { unescapeDollars } from './model.ts';
import { secretTargetOf } from './secret-files.ts';

/**
 * Only Compose can translate a service into a container's configuration. But `docker compose run`
 * reads the model from standard input, mixes its messages with the command's output, and needs a
 * real terminal. So it only creates a template, whose start fails because this path cannot exist.
 */
const IMPOSSIBLE_ENTRYPOINT = '/dev/null/covey-template';

export interface OneOffContainer {
  service: string;
  /** The tag of an image on this node. */
  image: string;
  name: string;
  labels: Readonly<Record<string, string>>;
}

/**
 * A container that Compose has created, and the properties of the service that it does not have.
 */
export interface OneOffTemplate {
  name: string;
  /** The service's entrypoint. Undefined if the image's applies. */
  entrypoint: readonly string[] | undefined;
  /**
   * The paths of the configs and secrets that Compose copies into a container instead of mounting.
   */
  copiedFiles: readonly string[];
}

const withOneOffKeys = (path: KeyPath, mapping: object): object =>
  Object.fromEntries(Object.entries(mapping).filter(([key]) => !hasKeyTrait(path, key, 'not-one-off')));

/**
 * Returns the model and the arguments with which Compose creates the template of a one-off
 * container. In both models, `$` is escaped.
 * @throws CoveyError `not-found` if the model has no such service
 */
export function planOneOffTemplate(
  model: ProjectModel,
  { service, image, name, labels }: OneOffContainer,
): { model: ProjectModel; args: string[]; template: OneOffTemplate } {
  const declared = Object.hasOwn(model.services, service) ? model.services[service] : undefined;
  if (declared === undefined) throw new CoveyError('not-found', `The release has no service ${service}.`);
  const { entrypoint, networks, configs, secrets } = declared;
  const attachments = Object.entries(networks ?? {}).map(([network, attachment]) => [
    network,
    attachment && withOneOffKeys('services.*.networks.*', attachment),
  ]);
  const oneOff = {
    ...withOneOffKeys('services.*', declared),
    image,
    pull_policy: 'never',
    ...(networks && { networks: Object.fromEntries(attachments) }),
  };
  const isCopiedFrom = (all: ProjectModel['configs']) => (reference: { source: string }) =>
    Boolean(all?.[reference.source]?.content || all?.[reference.source]?.environment);
  const copiedFiles = [
    ...(configs ?? [])
      .filter(isCopiedFrom(model.configs))
      .map(({ source, target }) => target || `/${source}`),
    ...(secrets ?? []).filter(isCopiedFrom(model.secrets)).map(secretTargetOf),
  ];
  return {
    model: { ...model, services: { ...model.services, [service]: oneOff } },
    args: [
      ...['run', '--detach', '--no-deps', '--no-TTY', '--interactive=false'],
      ...['--name', name, '--entrypoint', IMPOSSIBLE_ENTRYPOINT],
      ...Object.entries(labels).flatMap(([key, value]) => ['--label', `${key}=${value}`]),
      ...['--', service],
    ],
    template: {
      name,
      entrypoint: entrypoint ? unescapeDollars(entrypoint) : undefined,
      copiedFiles: unescapeDollars(copiedFiles),
    },
  };
}
