import { useEffect, useRef, useState } from 'preact/hooks';
import type { Operation } from '../src/ui/operations.ts';
import type { Load } from '../src/workflows/drill.ts';
import { ask, type Refusal } from './api.ts';
import { Charts } from './chart.tsx';
import { rich, t, word } from './say.ts';
import { useOperations } from './state.ts';
import { Trouble } from './trouble.tsx';
import { Warnings } from './warnings.tsx';
import { length, many, numeral, stepsOf } from './words.ts';

/**
 * Those that have ended well are told of for so long, in milliseconds; the others, and what came
 * with a warning, until somebody closes them.
 */
const TOLD = 20_000;

const isKept = ({ ended, error, warnings, load }: Operation) =>
  ended === undefined || error !== undefined || warnings.length > 0 || load !== undefined;

/** What is under way, whatever page one looks at. */
export function Running() {
  const all = useOperations();
  const [now, setNow] = useState(Date.now());
  const shown = all.filter((each) => isKept(each) || now - (each.ended ?? 0) < TOLD);
  const next = Math.min(...shown.flatMap((each) => (isKept(each) ? [] : [(each.ended ?? 0) + TOLD])));
  useEffect(() => {
    if (!Number.isFinite(next)) return;
    const timer = setTimeout(() => setNow(Date.now()), Math.max(0, next - Date.now()) + 1);
    return () => clearTimeout(timer);
  }, [next]);
  const last = shown.findLast(({ ended }) => ended !== undefined);
  return (
    <>
      {/* That one has ended is said aloud, not each of its steps. */}
      <p class="unseen" role="status">
        {last && `${titleOf(last)}: ${wordOf(last)}`}
      </p>
      {shown.length > 0 && (
        <section class="under-way" aria-label={t('Running operations')}>
          {shown.map((operation) => (
            <One key={operation.id} operation={operation} />
          ))}
        </section>
      )}
    </>
  );
}

/** Peers know these by the id that they have here. */
const SHARED = ['Deploy', 'Destroy', 'Rollback'];

const FINAL = ['DONE', 'FAILED', 'UNDONE'];
const nowOf = ({ steps }: Operation) =>
  Object.values(steps).findLast(({ state }) => !FINAL.includes(String(state)));

export const titleOf = ({ plan, method }: Operation) =>
  `${word(plan?.operation ?? method.toLowerCase())} ${plan?.app ?? ''}`.trim();

export function wordOf(operation: Operation): string {
  const { ended, error, begun, plan } = operation;
  if (error) return error.code === 'cancelled' ? t('cancelled') : t('failed');
  if (ended !== undefined) return t('done in {}', length(ended - begun));
  const now = nowOf(operation);
  if (now) return t('{} on {}', now.title, now.node);
  return plan ? '' : t('computing the plan');
}

function One({ operation }: { operation: Operation }) {
  const { id, method, plan, steps, ended, error, warnings, output } = operation;
  const [refusal, setRefusal] = useState<Refusal>();
  const tell = (what: 'cancel' | 'forget') => void ask(what, { id }).catch(setRefusal);
  const done = Object.values(steps).filter(({ state }) => state === 'DONE').length;
  const all = plan?.steps.length ?? 0;
  const title = titleOf(operation);
  return (
    <details
      class={error ? 'one failed' : 'one'}
      open={error !== undefined || warnings.length > 0 || operation.load !== undefined}
    >
      <summary>
        <b>{title}</b>
        {ended === undefined && (
          <progress max={Math.max(1, all)} value={all === 0 ? undefined : done} aria-label={title} />
        )}
        <span>{wordOf(operation)}</span>
        {ended === undefined && <span class="soft detail">{nowOf(operation)?.detail}</span>}
      </summary>
      <Trouble error={error} />
      {error?.code === 'unavailable' && plan && (
        <p>
          {rich(
            'The operation may have continued after the connection was lost. See the {} for its outcome.',
            <a href="#/history">{t('history')}</a>,
          )}
        </p>
      )}
      <Trouble error={refusal} />
      {ended === undefined ? (
        <button type="button" onClick={() => tell('cancel')}>
          {t('Cancel and undo')}
        </button>
      ) : (
        <button type="button" onClick={() => tell('forget')}>
          {t('Close')}
        </button>
      )}
      <Warnings warnings={warnings} />
      {error && output.length > 0 && <Output operation={operation} />}
      {operation.load && <Requests load={operation.load} />}
      <Steps operation={operation} />
      {plan && SHARED.includes(method) && (
        <p>
          <a href={stepsOf(plan.app, id)}>{t('Shareable link')}</a>
        </p>
      )}
    </details>
  );
}

/** How the requests of a drill fare. */
function Requests({ load: { span, requests, failed, longest } }: { load: Load }) {
  const sum = (numbers: readonly number[]) => numbers.reduce((all, each) => all + each, 0);
  const all = many(sum(requests), 'request');
  return (
    <>
      <p class={sum(failed) > 0 ? 'warning' : 'well'}>
        {sum(failed) === 0 ? t('{}, none failed', all) : t('{}, {} failed', all, numeral(sum(failed)))}
      </p>
      <Charts
        curves={[
          {
            title: t('Requests'),
            numbers: requests.map((each) => (each / span) * 1_000),
            say: (value) => t('{} per second', numeral(value)),
          },
          { title: t('Failed'), numbers: failed, say: numeral, isBad: sum(failed) > 0 },
          { title: t('Longest wait'), numbers: longest, say: (value) => `${numeral(value)} ms` },
        ]}
        timeOf={(at) => length(at * span)}
      />
    </>
  );
}

/** The steps of its plan, and how far each is. */
export const Steps = ({ operation: { plan, steps, ended } }: { operation: Operation }) => (
  <ol class="steps">
    {(plan?.steps ?? []).map((step) => {
      const last = String(steps[step.id]?.state ?? '').toLowerCase();
      // Of one that was given up nobody tells how its steps end.
      const state = ended !== undefined && last === 'running' ? '' : last;
      return (
        <li key={step.id} class={state}>
          <span>{step.node}</span> {step.title} <span class="soft">{word(state)}</span>
        </li>
      );
    })}
  </ol>
);

/** What its steps wrote last. Why it failed stands at the end. */
export function Output({ operation: { output } }: { operation: Operation }) {
  const written = useRef<HTMLElement>(null);
  useEffect(() => written.current?.scrollTo(0, written.current.scrollHeight), [output.length]);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: who has no mouse scrolls it by keys
    <section class="log" ref={written} tabIndex={0} aria-label={t('Recent output')}>
      {output.join('\n')}
    </section>
  );
}
