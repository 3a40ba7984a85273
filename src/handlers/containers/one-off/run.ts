import { z } from 'zod';
import { projectOf } from '../../../app/identity.ts';
import { deployDirectory } from '../../../app/record.ts';
import { dependenciesOf } from '../../../app/settings/routes/services.ts';
import { stoppedServicesOf } from '../../../app/stopped.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { type ExistingRecord, findApp, loadRecords } from '../../../cluster/records.ts';
import type { Compose } from '../../../docker/compose/compose.ts';
import { readPinnedModel } from '../../../docker/compose/release-files.ts';
import type { Engine } from '../../../docker/engine.ts';
import type { ExecSession } from '../../../docker/exec.ts';
import { startWhenThawed } from '../../../docker/exec-gate.ts';
import { recordAppCall } from '../../../engine/operations/call-history.ts';
import { streamMessages } from '../../../engine/operations/progress.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import type { Logger } from '../../../lib/logger.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { resolveContainerNode } from '../app-containers.ts';
import { commandArgumentSchema, commandSettingFields, forwardCommandInput } from '../command-input.ts';
import { readStartMessage, serviceNameSchema } from '../start-message.ts';
import type { ActiveRuns } from './active-runs.ts';
import { admitRun, assertLeaseHeld, type RunAdmissionDeps } from './admission.ts';
import { provideServiceImage, type ServiceImage, type ServiceImageDeps } from './service-image.ts';
import type { TemporaryContainer } from './temporary-containers.ts';

/** Runs a command in a one-off container on the app's master, and adds it to the app's history. */
export function runHandler(
  deps: Pick<ClusterContext, 'node' | 'kv' | 'members' | 'peer' | 'logger'>,
): RpcHandlers['Cluster']['Run'] {
  return async function* (inputs, { signal, caller }) {
    const { start, all } = await readStartMessage(inputs, runSchema, 'run');
    const { app, service } = start;
    const begun = Date.now();
    const master = resolveContainerNode(
      findApp(await loadRecords(deps.kv, signal), app),
      '',
      await deps.members(),
    );
    // The command is neither logged nor stored, because its arguments may contain a password.
    deps.logger.info(
      { app, service, caller: caller.name, on: master },
      'Forwarding a run request to the master',
    );
    let error: unknown = new CoveyError('cancelled', 'The caller disconnected.');
    try {
      for await (const output of deps.peer(master).ContainerRun(all, { signal })) {
        if (output.output === 'exitCode') error = exitStatusError(output.exitCode ?? 0);
        yield output;
      }
    } catch (thrown) {
      error = thrown;
      throw thrown;
    } finally {
      const summary = `service ${service} on ${master}`;
      await recordAppCall(deps, { app, operation: 'run', by: caller.name, begun, summary, error });
    }
  };
}

const exitStatusError = (status: number): CoveyError | undefined =>
  status === 0 ? undefined : new CoveyError('failed', `The command exited with status ${status}.`);

/** Runs a command in a one-off container on this node. */
export function containerRunHandler(
  deps: RunAdmissionDeps & OneOffStartDeps & ServiceImageDeps & { runs: ActiveRuns; logger: Logger },
): RpcHandlers['Peer']['ContainerRun'] {
  return async function* (inputs, { signal }) {
    const { start, rest } = await readStartMessage(inputs, runSchema, 'run');
    const { app, service } = start;
    await using run = deps.runs.register(app, `${projectOf(app)}-${service}-run`, signal);
    const { container } = run;
    try {
      const existing = await admitRun(deps, app, container.signal);
      run.admit(existing);
      const stderrLine = (line: string) => ({ stderr: Buffer.from(`${line}${start.tty ? '\r\n' : '\n'}`) });
      const provided = Promise.withResolvers<ServiceImage>();
      yield* streamMessages<{ stderr: Buffer }>(async (emit) => {
        const onLine = (line: string) => emit(stderrLine(line));
        provided.resolve(
          await provideServiceImage(deps, existing, { service, signal: container.signal, onLine }),
        );
      });
      const request = { ...start, ...(await provided.promise) };
      // A pull or a build may have taken minutes.
      assertLeaseHeld(deps, app);
      deps.logger.info({ app, container: container.name }, 'Starting a one-off container');
      const session = await container.start(() => startOneOffContainer(deps, existing, request, container));
      // If the lease expired during the start, its keeper may have missed this container.
      assertLeaseHeld(deps, app);
      // This is not awaited, because it may still be waiting for input after the command has
      // exited.
      forwardCommandInput(rest, session, 'run').catch((thrown: unknown) =>
        container.remove(asCoveyError(thrown)),
      );
      for await (const { stream, data } of session.output) yield { [stream]: data };
      const exitCode = await session.exitCode();
      if (exitCode !== 0) {
        // Report the cause instead of the status of a command that covey has stopped.
        container.signal.throwIfAborted();
        assertLeaseHeld(deps, app);
        const hint = await stoppedDependenciesHint(deps.deployRoot, existing, service);
        if (hint) yield stderrLine(`covey: ${hint}`);
      }
      yield { exitCode };
    } catch (thrown) {
      container.signal.throwIfAborted();
      throw thrown;
    }
  };
}

interface OneOffStartDeps {
  deployRoot: string;
  compose: Pick<Compose, 'createOneOffTemplate'>;
  engine: Pick<Engine, 'createFromTemplate' | 'removeContainer' | 'startAttached'>;
}

/** Creates and starts a one-off container from the app's current release on this node. */
async function startOneOffContainer(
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

/**
 * Returns advice for a failed command if its service depends on stopped ones, which `docker compose run`
 * would have started. covey does not, because a user may have stopped a database to repair its files.
 */
async function stoppedDependenciesHint(
  deployRoot: string,
  { name, record }: ExistingRecord,
  service: string,
): Promise<string | undefined> {
  if (!record.stopped) return undefined;
  const model = (await readPinnedModel(deployDirectory(deployRoot, name, record))) ?? { services: {} };
  const dependencies = dependenciesOf(model, service);
  const stopped = stoppedServicesOf(record).filter((each) => dependencies.has(each));
  if (stopped.length === 0) return undefined;
  const command = ['covey', 'start', name, ...stopped].map(shellQuote).join(' ');
  return `Service ${service} depends on stopped services. If the command needs them, run \`${command}\` first.`;
}

const runSchema = z
  .object({
    app: z.string().min(1),
    service: serviceNameSchema,
    argv: z.array(commandArgumentSchema),
    ...commandSettingFields,
    entrypoint: z.array(commandArgumentSchema),
    workdir: commandArgumentSchema.regex(/^(\/|$)/, 'must be an absolute path'),
  })
  // The service's own command could start a second database server on the same files.
  .refine(({ argv, entrypoint }) => Boolean(argv[0] || entrypoint[0]), {
    path: ['argv'],
    message: 'must name a command',
  });

type RunRequest = z.output<typeof runSchema>;
