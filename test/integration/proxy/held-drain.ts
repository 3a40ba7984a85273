import { createDockerEngine } from '../../../src/docker/engine.ts';
import { createDrainStep } from '../../../src/engine/actions/drain.ts';
import type { StepFakes } from '../../support/steps.ts';
import { CONTAINER, type HoldNodes } from './hold-nodes.ts';

/** Starts the `drain` step for the app on n1. The app runs on this machine, not in a container. */
export function startDrain({ nodes, apps }: Pick<HoldNodes, 'nodes' | 'apps'>) {
  const engine = createDockerEngine();
  const lines: string[] = [];
  let isDrained = false;
  const { caddy, settings } = nodes.n1;
  const named = { id: 'app', name: CONTAINER, service: 'web', aliases: {} };
  const app = { ...named, networks: { bridge: apps.n1.host } };
  const deps = {
    engine: { containers: async () => [app], exec: engine.exec },
    caddyContainer: settings.caddyContainer,
    proxiesIdle: caddy.idle,
    caddyRequests: caddy.requests,
    cutover: { hold: 30_000, drain: 60_000 },
  } as unknown as StepFakes;
  const options = {
    signal: AbortSignal.timeout(60_000),
    report: (line: string) => void lines.push(line),
    mandate: { app: 'held', fence: 1, operation: 'o' },
  };
  const drained = createDrainStep('bridge')
    .run(deps, { kind: 'drain', project: 'held', sites: [], direct: true }, options)
    .then(() => {
      isDrained = true;
    });
  return { drained, isDrained: () => isDrained, progress: () => lines };
}
