import { PassThrough } from 'node:stream';
import { z } from 'zod';
import type { AppsReply__Output as AppsReply } from '../generated/covey/v1/AppsReply.ts';
import type { Progress__Output as Progress } from '../generated/covey/v1/Progress.ts';
import { parseInterval } from '../lib/durations.ts';
import { CoveyError } from '../lib/errors.ts';
import type { ClusterCalls } from '../workflows/calls.ts';
import { deployPreview } from '../workflows/preview.ts';

interface StreamingCalls extends Pick<ClusterCalls, 'call'> {
  stream(method: string, request: object, signal: AbortSignal): AsyncIterable<Progress>;
}

const requestSchema = z.object({
  app: z.string(),
  branch: z.string(),
  /** As in `covey app preview --for`. */
  lifetime: z.string(),
  data: z.boolean(),
  access: z.enum(['sign-in', 'public']),
});

/** Runs `covey app preview` as one operation: it yields the progress of the deploy, then of the copy. */
export async function* runPreviewOperation(
  calls: StreamingCalls,
  request: object,
  signal: AbortSignal,
): AsyncGenerator<Progress> {
  const progress = new PassThrough({ objectMode: true });
  const finished = createPreview(calls, requestSchema.parse(request), (each) => progress.write(each), signal);
  // An error is thrown after the progress that preceded it.
  void Promise.allSettled([finished]).then(() => progress.end());
  yield* progress;
  await finished;
}

async function createPreview(
  { call, stream }: StreamingCalls,
  { app, branch, lifetime, data, access }: z.output<typeof requestSchema>,
  emit: (progress: Progress) => void,
  signal: AbortSignal,
): Promise<void> {
  const run = async (method: string, request: object) => {
    let name = '';
    for await (const progress of stream(method, request, signal)) {
      emit(progress);
      name = progress.outcome?.app ?? name;
    }
    return name;
  };
  const { apps } = await call<AppsReply>('Apps', {}, signal);
  const source = apps.find(({ name }) => name === app);
  if (!source) throw new CoveyError('not-found', `There is no app ${app}.`);
  const lifetimeMs = parseInterval(lifetime);
  await deployPreview(
    {
      deploy: (request) => run('Deploy', request),
      follow: (name) => call('Follow', { app: name }, signal),
      migrate: (request) => run('Migrate', request),
    },
    {
      source,
      branch,
      data,
      label: '',
      until: lifetimeMs === 0 ? 0 : Date.now() + lifetimeMs,
      master: undefined,
      isNew: !apps.some((each) => each.repo === source.repo && each.branch === branch),
      wait: false,
      protection: { access, password: '' },
    },
  );
}
