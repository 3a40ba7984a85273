import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { extraHostsOf, type ProjectBuild, type ProjectModel } from '../../app/compose/model.ts';
import { type CommandOptions, runCommand } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import { withTemporaryDirectory } from '../../lib/files.ts';

/**
 * Denies remote sources. BuildKit fetches the URL of an `ADD` from the node itself, which can reach
 * more than any container, including Consul's API. A base image can trigger an `ADD` with ONBUILD.
 */
const SOURCE_POLICY = {
  rules: ['http://*', 'https://*', 'git://*', 'ssh://*'].map((identifier) => ({
    action: 'DENY',
    selector: { identifier },
  })),
};

/** Quotes each field, so that a comma in a value does not end the field. */
const csv = (...fields: string[]) => fields.map((field) => `"${field.replaceAll('"', '""')}"`).join(',');

/**
 * Returns the file of a build secret. Without one, buildx would read the node's file or variable
 * that has the secret's name.
 */
function fileOf(secret: string, declared: { file?: string | null | undefined } | null | undefined): string {
  if (declared?.file) return declared.file;
  throw new CoveyError('refused', `The build secret ${secret} is not a file in the repository.`, {
    hint: 'Declare the secret with `file` in the compose file.',
  });
}

export interface StrictBuild {
  project: string;
  service: string;
  /** The tag of the image. */
  name: string;
  /** The parent cgroup of the processes that RUN starts. Its limits apply to the build. */
  cgroup?: string | undefined;
}

/**
 * Returns the `buildx build` arguments and input for a tenant's service. They are equivalent to
 * `docker compose build`, which cannot set a cgroup. The build uses nothing from other apps: it
 * pulls images from registries and has its own caches.
 * @param model the compose model, with `$` not doubled
 */
export function strictBuildCommand(model: ProjectModel, { project, service, name, cgroup }: StrictBuild) {
  const { services, secrets } = model;
  const declared = services[service]?.build;
  if (!declared?.context) throw new CoveyError('internal', `Service ${service} has no build context.`);
  const option = (flag: string, value: string | number | boolean | null | undefined) =>
    `${value ?? ''}` === '' ? [] : [`--${flag}=${value}`];
  const pairs = (flag: string, values: ProjectBuild['args']) =>
    Object.entries(values ?? {}).map(
      ([key, value]) => `--${flag}=${value === null ? key : `${key}=${value}`}`,
    );
  const file = path.resolve(declared.context, declared.dockerfile ?? 'Dockerfile');
  const labels = {
    ...declared.labels,
    'com.docker.compose.project': project,
    'com.docker.compose.service': service,
  };
  const args = [
    ...['build', '--progress=plain', '--load', '--pull', `--tag=${name}`],
    ...option('cgroup-parent', cgroup),
    ...(declared.dockerfile_inline ? ['--file=-'] : [`--file=${file}`]),
    // Without a namespace, all apps that use the same ID would share a cache mount (RUN
    // --mount=type=cache).
    ...pairs('build-arg', { ...declared.args, BUILDKIT_CACHE_MOUNT_NS: project }),
    ...pairs('label', labels),
    ...pairs('build-context', declared.additional_contexts),
    // Compose prints NAME=ADDRESS.
    ...extraHostsOf(declared).map((host) => `--add-host=${host.replace('=', ':')}`),
    ...(declared.secrets ?? []).map(
      ({ source, target }) =>
        `--secret=${csv('type=file', `id=${target || source}`, `src=${fileOf(source, secrets?.[source])}`)}`,
    ),
    ...Object.entries(declared.ulimits ?? {}).map(([key, limit]) =>
      typeof limit === 'object' ? `--ulimit=${key}=${limit.soft}:${limit.hard}` : `--ulimit=${key}=${limit}`,
    ),
    ...option('network', declared.network),
    ...option('platform', declared.platforms?.join(',')),
    ...option('provenance', declared.provenance),
    ...option('sbom', declared.sbom),
    ...option('shm-size', declared.shm_size),
    ...option('target', declared.target),
    ...(declared.no_cache ? ['--no-cache'] : []),
    declared.context,
  ];
  return { args, ...(declared.dockerfile_inline ? { input: declared.dockerfile_inline } : {}) };
}

/**
 * Builds the services one after another with the `buildx` program. A build can load only images and
 * its own directories.
 */
export async function buildStrictly(
  model: ProjectModel,
  builds: readonly StrictBuild[],
  options: CommandOptions,
  buildx = 'docker-buildx',
): Promise<void> {
  await withTemporaryDirectory(path.join(tmpdir(), 'covey-build-'), async (dir) => {
    const file = path.join(dir, 'policy.json');
    await writeFile(file, JSON.stringify(SOURCE_POLICY));
    // With BUILDX_GIT_INFO, buildx would run git in the build context, using the configuration of
    // any repository there.
    const settings = { EXPERIMENTAL_BUILDKIT_SOURCE_POLICY: file, BUILDX_GIT_INFO: 'false' };
    const env = { ...options.env, ...settings };
    for (const each of builds) {
      const { args, ...input } = strictBuildCommand(model, each);
      await runCommand(buildx, args, {
        ...options,
        ...input,
        env,
        label: `docker buildx build (${each.service})`,
      });
    }
  });
}
