import type { RequestWait__Output as RequestWait } from '../../generated/covey/v1/RequestWait.ts';
import { formatSize } from '../../lib/bytes.ts';
import { stepKindOf } from '../actions/table.ts';
import { type AppDelay, delayOf, NOTABLE_DELAY_MS } from '../delays.ts';
import type { Plan, Step } from '../plan.ts';

/** A step that ran while requests were held. */
export interface HeldStep {
  step: Step;
  ms: number;
  /** Undefined if the step failed. */
  result: unknown;
}

type Explanation = Pick<RequestWait, 'reason' | 'cause' | 'fix'>;

const HEALTHCHECK_FIX =
  'Shorten the startup. For an app from `covey app deploy` or `covey app push`, also shorten the `interval` of the health check, or set `start_interval: 1s` and a `start_period`.';

const APP_DELAYS: Record<AppDelay['reason'], { cause: (services: string) => string; fix: string }> = {
  'stop-signal-ignored': {
    cause: (services) => `${services} did not exit on the stop signal and had to be killed`,
    fix: 'Set `init: true` in the compose file, or a `stop_signal` that the program handles. If it was still shutting down, raise `stop_grace_period`.',
  },
  'slow-stop': {
    cause: (services) => `the shutdown of ${services}`,
    fix: 'Shorten the shutdown and any `pre_stop` hook, or set `stop_signal` to a signal for a fast shutdown.',
  },
  dependencies: {
    cause: (services) => `other services waited for ${services}`,
    fix: `Review the conditions in \`depends_on\`. ${HEALTHCHECK_FIX}`,
  },
  healthcheck: { cause: (services) => `the health check of ${services}`, fix: HEALTHCHECK_FIX },
  'slow-start': {
    cause: (services) => `the startup of ${services}, until the first response`,
    fix: 'Move work such as compiling assets or changing file owners from the startup into the image.',
  },
  'no-healthcheck': {
    cause: (services) => `watching ${services} for an early crash`,
    fix: 'Add a `healthcheck`, so that covey can tell when the service is ready.',
  },
};

/** If less than this was sent, the amount of data does not explain a slow transfer. */
const LARGE_TRANSFER_BYTES = 50_000_000;

/** Describes a wait of `heldMs` by its largest cause. Returns undefined if there are no steps. */
export function describeWait(
  heldMs: number,
  steps: readonly HeldStep[],
  undoMs = 0,
): RequestWait | undefined {
  const [longest] = steps.toSorted((a, b) => b.ms - a.ms);
  if (longest === undefined) return undefined;
  const times = { heldMs: Math.round(heldMs), causeMs: Math.round(longest.ms) };
  if (undoMs > longest.ms) {
    const cause = 'the undo, until the previous release was ready again';
    return { ...times, causeMs: Math.round(undoMs), services: [], reason: 'undo', cause, fix: '' };
  }
  const delay = delayOf(longest.result);
  // A restart stops and starts in one step, and its delay may be the smaller part.
  if (delay === undefined || delay.ms < longest.ms / 2)
    return { ...times, services: [], ...explainStep(longest) };
  const { reason, services, ms } = delay;
  const { cause, fix } = APP_DELAYS[reason];
  const named = `${services.length === 1 ? 'service' : 'services'} ${services.join(', ')}`;
  return { ...times, causeMs: Math.min(ms, times.causeMs), reason, services, cause: cause(named), fix };
}

/** Adds the flags with which the deploy would have held no requests, if there are any. */
export function withStartFirstAdvice(
  wait: RequestWait | undefined,
  { startFirstCandidates: services = [] }: Pick<Plan, 'startFirstCandidates'>,
): RequestWait | undefined {
  if (wait === undefined || services.length === 0) return wait;
  const flags = services.map((service) => `--start-first ${service}`).join(' ');
  const advice = `If ${services.join(', ')} may briefly run twice, run \`covey up\` once with \`${flags}\`. Such deploys then hold no requests.`;
  return { ...wait, fix: [wait.fix, advice].filter(Boolean).join(' ') };
}

function explainStep({ step: { action, title, node }, ms, result }: HeldStep): Explanation {
  const plain = { reason: 'step', cause: `the step "${title}" on ${node}`, fix: '' };
  if (ms < NOTABLE_DELAY_MS) return plain;
  if (action.kind === 'drain')
    return {
      reason: 'in-flight-requests',
      cause: 'earlier requests that were still running',
      fix: 'If these are long polls that may be interrupted, lower the setting `cutover.drain`.',
    };
  if (action.kind === 'script' || action.kind === 'inside')
    return {
      reason: 'script',
      cause: `the script ${action.script}`,
      fix: 'Move the work that does not need a stopped app into the image, or run it afterwards with `covey run APP SERVICE -- COMMAND`.',
    };
  const bytes = stepKindOf(action).bytes?.(result) ?? 0;
  if (bytes < LARGE_TRANSFER_BYTES) return plain;
  return {
    reason: 'transfer',
    cause: `sending the last ${formatSize(bytes)} of changes`,
    fix: 'Move the app when it writes less, or raise the setting `transfer.rate` if it limits the transfer.',
  };
}
