import { posix } from 'node:path';
import type { ProjectModel, ProjectService } from '../../app/compose/model.ts';

/** A local path that a compose model refers to. */
export interface ReferencedPath {
  kind: 'build context' | 'Dockerfile' | 'file' | 'mounted path';
  /** The absolute path. */
  path: string;
  /** For example `service web` or `secret token`. */
  owner: string;
}

/** Returns the local paths of a model, or none if it did not load. */
export function referencedPathsOf(config: ProjectModel | undefined): ReferencedPath[] {
  const { services = {}, secrets, configs } = config ?? {};
  const filesOf = (section: string, sources: ProjectModel['secrets']): ReferencedPath[] =>
    Object.entries(sources ?? {}).flatMap(([name, source]) =>
      source?.file ? [{ kind: 'file', path: source.file, owner: `${section} ${name}` }] : [],
    );
  const paths = [
    ...Object.entries(services).flatMap(([name, service]) => servicePaths(`service ${name}`, service)),
    ...filesOf('secret', secrets),
    ...filesOf('config', configs),
  ];
  // The others are URLs, images and services.
  return paths.filter(({ path }) => path.startsWith('/'));
}

function servicePaths(owner: string, { build, volumes }: ProjectService): ReferencedPath[] {
  const context = build?.context ?? '';
  const contexts = [context, ...Object.values(build?.additional_contexts ?? {})];
  const hasDockerfile = context.startsWith('/') && !build?.dockerfile_inline;
  const dockerfiles = hasDockerfile ? [posix.resolve(context, build?.dockerfile ?? 'Dockerfile')] : [];
  const mounts = (volumes ?? []).flatMap(({ type, source }) => (type === 'bind' && source ? [source] : []));
  return [
    ...contexts.map((path) => ({ kind: 'build context' as const, path, owner })),
    ...dockerfiles.map((path) => ({ kind: 'Dockerfile' as const, path, owner })),
    ...mounts.map((path) => ({ kind: 'mounted path' as const, path, owner })),
  ];
}
