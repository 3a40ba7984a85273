import type { ProjectModel } from '../../app/compose/model.ts';
import type { Compose } from '../../docker/compose/compose.ts';
import { readPinnedModel } from '../../docker/compose/release-files.ts';
import type { Container, Engine } from '../../docker/engine.ts';

/** Returns a service's policy in the syntax of `restart`, such as `always` or `on-failure:3`. */
function declaredRestartPolicy(model: ProjectModel | undefined, service: string): string {
  const { restart, deploy } = model?.services[service] ?? {};
  const { condition, max_attempts: attempts } = deploy?.restart_policy ?? {};
  // Compose prefers `deploy.restart_policy` if a service has both.
  if (!condition) return restart || 'no';
  if (condition === 'on-failure') return attempts ? `on-failure:${attempts}` : condition;
  if (condition === 'any') return 'always';
  return condition === 'none' ? 'no' : condition;
}

/**
 * Keeps Docker from starting a stopped container when the daemon starts. Docker does that for the
 * policy `always`, and for `on-failure` if the container was killed or exited with an error.
 * `restoreRestartPolicies` reverses the change.
 */
export async function preventAutomaticStart(
  engine: Pick<Engine, 'setRestartPolicy'>,
  { id, restartable, alwaysRestarted }: Container,
  signal: AbortSignal,
): Promise<void> {
  if (restartable) await engine.setRestartPolicy(id, alwaysRestarted ? 'unless-stopped' : 'no', { signal });
}

/** The pinned file conceals a policy that comes from a variable, so such a value does not match. */
const PLAIN_POLICY = /^(no|always|unless-stopped|on-failure(:\d+)?)$/;

/** Gives containers the policy that `preventAutomaticStart` has replaced. */
export async function restoreRestartPolicies(
  { engine, compose }: { engine: Pick<Engine, 'setRestartPolicy'>; compose: Pick<Compose, 'config'> },
  { folder, project }: { folder: string; project: string },
  containers: readonly Container[],
  signal: AbortSignal,
): Promise<void> {
  if (containers.length === 0) return;
  const pinned = await readPinnedModel(folder);
  const isPlain = ({ service }: Container) => PLAIN_POLICY.test(declaredRestartPolicy(pinned, service));
  // Loading the model is slow, and requests may be held.
  const model =
    pinned && containers.every(isPlain) ? pinned : await compose.config(folder, project, { signal });
  for (const { id, service, restartable, alwaysRestarted } of containers) {
    const [name, retries = '0'] = declaredRestartPolicy(model, service).split(':');
    if (name === 'always' && alwaysRestarted) await engine.setRestartPolicy(id, 'always', { signal });
    if (name === 'on-failure' && !restartable)
      await engine.setRestartPolicy(id, { retries: Number(retries) }, { signal });
  }
}
