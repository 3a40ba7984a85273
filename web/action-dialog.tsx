import { useEffect, useRef, useState } from 'preact/hooks';
import type { PlanReply__Output as PlanReply } from '../src/generated/covey/v1/PlanReply.ts';
import {
  type ActionCall,
  type ActionFields,
  buildActionCall,
  initialFields,
  type UiAction,
} from './actions.ts';
import { type ApiError, callApi } from './api.ts';
import { codeSourceOf } from './app/source.ts';
import { ErrorAlert } from './error-alert.tsx';
import {
  appLinkOf,
  appTitleOf,
  formatCount,
  formatDateTime,
  formatSize,
  formatTimeSpan,
  shellQuote,
} from './format.ts';
import { rich, t } from './i18n.ts';
import { type ClusterState, refreshAll } from './state.ts';
import { Warnings, warningsIn } from './warnings.tsx';

export const ACTION_TITLES: Record<UiAction['kind'], string> = {
  deploy: t('Deploy an app'),
  again: t('Deploy the newest commit'),
  restart: t('Restart'),
  stop: t('Stop the app'),
  start: t('Start the app'),
  move: t('Move'),
  snapshot: t('Take a snapshot'),
  'back-up': t('Back up now'),
  maintenance: t('Maintenance page'),
  follow: t('Automatic deploys'),
  destroy: t('Destroy'),
  drain: t('Drain'),
  uncordon: t('Uncordon'),
  drill: t('Drill'),
  rollback: t('Roll back'),
  restore: t('Restore data'),
  migrate: t('Copy data from another app'),
  backup: t('Restore data'),
};

const ROLLBACK_SCOPES = {
  all: t('Code and data'),
  code: t('Code only (keep the current data)'),
  data: t('Data only'),
} as const;

/**
 * Returns a plain description of an action, for users who cannot infer its effect from the plan.
 */
function describeAction(action: UiAction): string | undefined {
  switch (action.kind) {
    case 'again': {
      const source = codeSourceOf(action.app);
      if (!source) return t('Builds and deploys the uploaded files again. To upload changes, run covey up.');
      return t(
        'Fetches and builds the newest commit of {}, then replaces the running release with it.',
        source.branch,
      );
    }
    case 'move':
      return action.isLost
        ? t(
            '{} is unreachable. The app starts on another node from its replica, and loses the writes since the last replication.',
            action.app.master,
          )
        : undefined;
    case 'stop':
      return t(
        'Clients see the maintenance page. The app stays stopped until you start it, and keeps its data.',
      );
    case 'start':
      return t('Starts the stopped services, and waits until they are healthy.');
    case 'restart':
      return t('Stops the app and starts it again, with the same commit and data.');
    case 'back-up':
      return t('Copies the data of the app to the backup store. The app keeps running.');
    case 'snapshot':
      return t(
        'Saves the current state of the volumes so that you can restore it later. The app keeps running.',
      );
    case 'restore':
    case 'backup': {
      const at = action.kind === 'backup' ? action.at : (action.snapshots[0]?.at ?? 0);
      return t(
        'Restores the volumes to their state as of {}. The writes of the last {} are removed from the app and kept in a safety snapshot.',
        ...[formatDateTime(at), formatTimeSpan(Date.now() - at)],
      );
    }
    case 'migrate':
      return t(
        'Replaces the volumes of this app with copies of the volumes that have the same names in the source app. The source app keeps running. The current data is kept in a safety snapshot.',
      );
    case 'drill':
      return t(
        'Redeploys the app, moves it to another node and moves it back, while sending requests to its site. A chart shows failed requests and wait times.',
      );
    case 'drain':
      return t(
        'Moves the apps off this node one at a time, each to the node that has its replica if possible. Each app keeps its running commit, as with covey drain --same-commit.',
      );
    case 'uncordon':
      return t(
        'Lets covey choose this node for apps and replicas again, and restores its traffic. No app is moved back.',
      );
    case 'maintenance':
      return action.app.maintenance
        ? t('Clients can reach the app again.')
        : t('Clients see the maintenance page. The app keeps running.');
    case 'follow': {
      const source = codeSourceOf(action.app);
      if (!source) return undefined;
      return action.app.following
        ? t('Commits pushed to {} will no longer be deployed automatically.', source.branch)
        : t('Commits pushed to {} will be deployed automatically.', source.branch);
    }
    case 'destroy':
      return t('Stops the app and deletes its volumes. Their snapshots are kept.');
    default:
      return undefined;
  }
}

/** How long the form must stay unchanged before the plan is requested. */
const PLAN_DEBOUNCE_MS = 800;

interface Props {
  action: UiAction;
  cluster: ClusterState | undefined;
  /** The nodes on which a tenant's apps may run. Empty if there is no restriction. */
  allowed: readonly string[];
  onClose: () => void;
}

/**
 * The dialog for an action. It prompts for the missing fields, shows the plan, and starts the
 * action on confirmation.
 */
export function ActionDialog({ action, cluster, allowed, onClose }: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  const app = 'app' in action ? action.app : undefined;
  const [fields, setFields] = useState(() => initialFields(action));
  const [typed, setTyped] = useState('');
  const submission = useBusy();
  const [startError, setStartError] = useState<ApiError>();
  const call = buildActionCall(action, fields);
  const { plan, error = startError, isLoading, requestPlan } = usePlan(call);
  const isToggle = action.kind === 'maintenance' || action.kind === 'follow';
  const isSingleCall = isToggle || action.kind === 'uncordon';
  /** Peers compute no plan for a single call, or for a backup, which does not change the app. */
  const isPlanned = !isSingleCall && action.kind !== 'back-up';
  const isReady = !isPlanned || plan !== undefined;
  const isBusy = isLoading || submission.isBusy;
  useEffect(() => {
    dialog.current?.showModal();
    if (isPlanned) void requestPlan();
    // The dialog belongs to the page on which it was opened, so navigation closes it.
    const onLeave = () => dialog.current?.close();
    window.addEventListener('hashchange', onLeave);
    return () => window.removeEventListener('hashchange', onLeave);
  }, []);
  // Once the form is complete, show the plan, or the reason why the action is not possible.
  useEffect(() => {
    if (!isPlanned || !call || plan || error || isLoading) return;
    const timer = setTimeout(requestPlan, PLAN_DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [JSON.stringify(call), isLoading]);
  const set = (changes: Partial<ActionFields>) => setFields({ ...fields, ...changes });
  const start = async ({ method, request }: ActionCall) => {
    try {
      // `from` makes the peer reject the rollback if the release has changed since the user saw the
      // plan.
      const from = method === 'Rollback' ? { from: plan?.plan?.from } : {};
      if (isSingleCall) await callApi(method, request);
      else await callApi('begin', { method, request: { ...request, ...from } });
      // A cordon causes no cluster event that would update the page.
      if (method === 'Cordon') refreshAll();
      dialog.current?.close();
    } catch (thrown) {
      setStartError(thrown as ApiError);
    }
  };
  const onSubmit = (event: SubmitEvent) => {
    event.preventDefault();
    if (!call || isLoading) return;
    if (isReady) void submission.runExclusive(() => start(call));
    else void requestPlan();
  };
  const nodeField = (name: 'master' | 'slave', title: string, excluded: string) => (
    <label>
      {title}
      <select
        value={fields[name]}
        required={name === 'master'}
        onChange={({ currentTarget }) => set({ [name]: currentTarget.value })}
      >
        <option value="">{name === 'master' ? t('Choose a node') : t('None')}</option>
        {cluster?.nodes
          .filter((node) => node.state === 'alive' && !node.silent && !node.witness && node.name !== excluded)
          .filter((node) => allowed.length === 0 || allowed.includes(node.name))
          .map((node) => (
            <option key={node.name} value={node.name}>
              {node.name} ({formatCount(node.masters, 'app')})
            </option>
          ))}
      </select>
    </label>
  );
  const textField = (name: 'repo' | 'branch', title: string, example = '') => (
    <label>
      {title}
      <input
        required
        value={fields[name]}
        placeholder={example}
        spellcheck={false}
        autocomplete="off"
        onInput={({ currentTarget }) => set({ [name]: currentTarget.value.trim() })}
      />
    </label>
  );
  const existing =
    action.kind === 'deploy' &&
    cluster?.apps.find((each) => each.repo === fields.repo && each.branch === fields.branch);
  const title = action.kind === 'move' && action.isLost ? t('Fail over') : ACTION_TITLES[action.kind];
  const isOn = action.kind === 'maintenance' ? action.app.maintenance : Boolean(app?.following);
  const name = !isToggle ? title : isOn ? t('Disable') : t('Enable');
  const description = describeAction(action);
  return (
    <dialog ref={dialog} onClose={onClose} aria-labelledby="act">
      <form onSubmit={onSubmit}>
        <h2 id="act">
          {title}
          {app && <span class="soft"> {appTitleOf(app)}</span>}
          {'node' in action && <span class="soft"> {action.node}</span>}
        </h2>
        {description && <p>{description}</p>}
        {action.kind === 'deploy' &&
          textField('repo', t('Git repository'), 'https://git.example.com/shop.git')}
        {action.kind === 'deploy' && textField('branch', t('Branch or tag'))}
        {existing && (
          <p class="warning">
            {rich(
              'This app already runs on {} as {}. It will be redeployed.',
              existing.master,
              <a href={appLinkOf(existing.name)}>{existing.name}</a>,
            )}{' '}
            {fields.master &&
              fields.master !== existing.master &&
              t('It will also be moved to {}.', fields.master)}
          </p>
        )}
        {(action.kind === 'deploy' || action.kind === 'move') && (
          <>
            {nodeField(
              'master',
              t('Master: runs the app'),
              action.kind === 'move' && action.isLost ? action.app.master : '',
            )}
            {nodeField('slave', t('Slave: stores a replica for failover'), fields.master)}
          </>
        )}
        {action.kind === 'migrate' && (
          <label>
            {t('Source app')}
            <select
              required
              value={fields.source}
              onChange={({ currentTarget }) => set({ source: currentTarget.value })}
            >
              <option value="">{t('Choose an app')}</option>
              {cluster?.apps
                .filter((each) => each.name !== action.app.name && each.volumes.length > 0)
                .map((each) => (
                  <option key={each.name} value={each.name}>
                    {each.name}
                  </option>
                ))}
            </select>
          </label>
        )}
        {action.kind === 'rollback' && (
          <fieldset>
            <legend>{t('Roll back to the state as of {}', formatDateTime(action.release.endedAt))}</legend>
            {(['all', 'code', 'data'] as const).map((data) => (
              <label key={data} class="choice">
                <input
                  type="radio"
                  name="data"
                  checked={fields.data === data}
                  onChange={() => set({ data })}
                />
                {ROLLBACK_SCOPES[data]}
              </label>
            ))}
          </fieldset>
        )}
        {action.kind === 'drain' && (
          <label class="choice">
            <input
              type="checkbox"
              checked={fields.replicas}
              onChange={({ currentTarget }) => set({ replicas: currentTarget.checked })}
            />
            {t('Also move the replicas, because the node is leaving the cluster')}
          </label>
        )}
        {isPlanned && (
          <PlanSummary
            plan={plan}
            isLoading={isLoading}
            isOpen={action.kind === 'drain' || action.kind === 'drill'}
          />
        )}
        <ErrorAlert error={error} />
        {call && (
          <p class="command">
            <code>covey {call.command.map(shellQuote).join(' ')}</code>
          </p>
        )}
        {action.kind === 'destroy' && (
          <label>
            {t('Type {} to confirm', action.app.name)}
            <input
              value={typed}
              spellcheck={false}
              autocomplete="off"
              onInput={({ currentTarget }) => setTyped(currentTarget.value.trim())}
            />
          </label>
        )}
        <div class="acts">
          <button type="button" onClick={() => dialog.current?.close()}>
            {t('Cancel')}
          </button>
          <button
            type="submit"
            class={action.kind === 'destroy' ? 'main grave' : 'main'}
            disabled={action.kind === 'destroy' && typed !== action.app.name}
            // `disabled` would remove the focus from the button.
            aria-disabled={isBusy}
          >
            {isReady || isLoading ? name : t('Show the plan')}
          </button>
        </div>
      </form>
    </dialog>
  );
}

/** Ignores a call while the previous one is still running, for example after a double click. */
function useBusy() {
  const busy = useRef(false);
  const [isBusy, setIsBusy] = useState(false);
  const runExclusive = async (work: () => Promise<void>) => {
    if (busy.current) return;
    busy.current = true;
    setIsBusy(true);
    await work();
    busy.current = false;
    setIsBusy(false);
  };
  return { isBusy, runExclusive };
}

/**
 * Fetches the plan for a call. Only one request runs at a time, because the peer holds the app's
 * lock and fetches the repository while it plans.
 */
function usePlan(call: ActionCall | undefined) {
  const request = JSON.stringify(call && { [call.method.toLowerCase()]: call.request });
  const [result, setResult] = useState<{ request?: string; plan?: PlanReply; error?: ApiError }>({});
  const { isBusy: isLoading, runExclusive } = useBusy();
  const controller = useRef(new AbortController());
  useEffect(() => () => controller.current.abort(), []);
  const requestPlan = () =>
    runExclusive(async () => {
      if (request === undefined) return;
      setResult({});
      const pending = callApi<PlanReply>('Plan', JSON.parse(request), controller.current.signal).then(
        (plan) => ({ plan }),
        (error: ApiError) => ({ error }),
      );
      setResult({ request, ...(await pending) });
    });
  // Discard a result that belongs to an earlier version of the form.
  const { plan, error } = result.request === request ? result : {};
  return { plan, error, isLoading, requestPlan };
}

/** Shows the estimates, warnings and steps of a plan. */
function PlanSummary({
  plan,
  isLoading,
  isOpen,
}: {
  plan: PlanReply | undefined;
  isLoading: boolean;
  isOpen: boolean;
}) {
  const steps = plan?.plan?.steps ?? [];
  const { bytes = -1, holdMs = -1 } = plan?.plan?.expected ?? {};
  return (
    <>
      <div role="status">
        {isLoading && <p class="soft">{t('Computing the plan. Nothing has changed yet.')}</p>}
        {bytes >= 0 && (
          <p>
            {t('About {} will be transferred, most of it while the app is still running.', formatSize(bytes))}
          </p>
        )}
        {holdMs >= 0 && (
          <p>
            {t(
              'Requests will be held for about {}, as they were last time.',
              formatTimeSpan(Math.max(holdMs, 1_000)),
            )}
          </p>
        )}
        <Warnings warnings={[...warningsIn(plan), ...warningsIn(plan?.plan)]} />
      </div>
      {plan && (
        <details open={isOpen}>
          <summary>{formatCount(steps.length, 'step')}</summary>
          <ol class="steps">
            {steps.map((step) => (
              <li key={step.id}>
                <span>{step.node}</span> {step.title}
              </li>
            ))}
          </ol>
        </details>
      )}
    </>
  );
}
