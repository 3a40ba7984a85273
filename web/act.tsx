import { useEffect, useRef, useState } from 'preact/hooks';
import type { PlanReply__Output as PlanReply } from '../src/generated/covey/v1/PlanReply.ts';
import { ask, type Refusal } from './api.ts';
import { rich, t } from './say.ts';
import type { Cluster } from './state.ts';
import { Trouble } from './trouble.tsx';
import { type Act, type Fields, firstFields, type Wanted, wantedBy } from './wanted.ts';
import { Warnings, warningsIn } from './warnings.tsx';
import { length, many, moment, pageOf, quoted, size, titleOf } from './words.ts';

export const TITLES: Record<Act['kind'], string> = {
  deploy: t('Deploy an app'),
  again: t('Deploy the newest commit'),
  restart: t('Restart'),
  move: t('Move'),
  snapshot: t('Take a snapshot'),
  'back-up': t('Back up now'),
  maintenance: t('Maintenance page'),
  follow: t('Automatic deploys'),
  destroy: t('Destroy'),
  drain: t('Drain'),
  drill: t('Drill'),
  rollback: t('Roll back'),
  restore: t('Restore data'),
  migrate: t('Copy data from another app'),
  backup: t('Restore data'),
};

const DATA = {
  all: t('Code and data'),
  code: t('Code only (keep the current data)'),
  data: t('Data only'),
} as const;

/** What an act does, where the plan would say it in more words than somebody new understands. */
function aboutOf(act: Act): string | undefined {
  switch (act.kind) {
    case 'again':
      return t(
        'Fetches and builds the newest commit of {}, then replaces the running release with it.',
        act.app.branch,
      );
    case 'move':
      return act.isLost
        ? t(
            '{} is unreachable. The app starts on another node from its replica, and loses the writes since the last replication.',
            act.app.master,
          )
        : undefined;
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
      const at = act.kind === 'backup' ? act.at : (act.snapshots[0]?.at ?? 0);
      return t(
        'Restores the volumes to their state as of {}. The writes of the last {} are removed from the app and kept in a safety snapshot.',
        ...[moment(at), length(Date.now() - at)],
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
    case 'maintenance':
      return act.app.maintenance
        ? t('Clients can reach the app again.')
        : t('Clients see the maintenance page. The app keeps running.');
    case 'follow':
      return act.app.following
        ? t('Commits pushed to {} will no longer be deployed automatically.', act.app.branch)
        : t('Commits pushed to {} will be deployed automatically.', act.app.branch);
    case 'destroy':
      return t('Stops the app and deletes its volumes. Their snapshots are kept.');
    default:
      return undefined;
  }
}

/** Who types for longer than this without a pause has not ended yet, in milliseconds. */
const TYPING = 800;

interface Props {
  act: Act;
  cluster: Cluster | undefined;
  /** Names of the nodes that a tenant's apps may be on; empty: all. */
  allowed: readonly string[];
  onClose: () => void;
}

/** Asks for what is still to be said, shows what would be done, and only then does it. */
export function ActDialog({ act, cluster, allowed, onClose }: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  const app = 'app' in act ? act.app : undefined;
  const [fields, setFields] = useState(() => firstFields(act));
  const [typed, setTyped] = useState('');
  const begun = useBusy();
  const [refusal, setRefusal] = useState<Refusal>();
  const wanted = wantedBy(act, fields);
  const { plan, error = refusal, isAsking, look } = usePlan(wanted);
  const isSwitch = act.kind === 'maintenance' || act.kind === 'follow';
  /** No peer plans a backup, which changes nothing of the app. */
  const isPlanned = !isSwitch && act.kind !== 'back-up';
  const isReady = !isPlanned || plan !== undefined;
  const isBusy = isAsking || begun.isBusy;
  useEffect(() => {
    dialog.current?.showModal();
    if (isPlanned) void look();
    // It is about the page that it was opened on.
    const onLeave = () => dialog.current?.close();
    window.addEventListener('hashchange', onLeave);
    return () => window.removeEventListener('hashchange', onLeave);
  }, []);
  // Who has said all that is needed sees what it would do, or why that can't be.
  useEffect(() => {
    if (!isPlanned || !wanted || plan || error || isAsking) return;
    const timer = setTimeout(look, TYPING);
    return () => clearTimeout(timer);
  }, [JSON.stringify(wanted), isAsking]);
  const set = (more: Partial<Fields>) => setFields({ ...fields, ...more });
  const begin = async ({ method, request }: Wanted) => {
    try {
      // A rollback is from the release that somebody has seen the plan for, or refused.
      const from = method === 'Rollback' ? { from: plan?.plan?.from } : {};
      if (isSwitch) await ask(method, request);
      else await ask('begin', { method, request: { ...request, ...from } });
      dialog.current?.close();
    } catch (thrown) {
      setRefusal(thrown as Refusal);
    }
  };
  const go = (event: SubmitEvent) => {
    event.preventDefault();
    if (!wanted || isAsking) return;
    if (isReady) void begun.alone(() => begin(wanted));
    else void look();
  };
  const nodeField = (name: 'master' | 'slave', title: string, but: string) => (
    <label>
      {title}
      <select
        value={fields[name]}
        required={name === 'master'}
        onChange={({ currentTarget }) => set({ [name]: currentTarget.value })}
      >
        <option value="">{name === 'master' ? t('Choose a node') : t('None')}</option>
        {cluster?.nodes
          .filter((node) => node.state === 'alive' && !node.silent && node.name !== but)
          .filter((node) => allowed.length === 0 || allowed.includes(node.name))
          .map((node) => (
            <option key={node.name} value={node.name}>
              {node.name} ({many(node.masters, 'app')})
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
  const same =
    act.kind === 'deploy' &&
    cluster?.apps.find((each) => each.repo === fields.repo && each.branch === fields.branch);
  const title = act.kind === 'move' && act.isLost ? t('Fail over') : TITLES[act.kind];
  const isOn = act.kind === 'maintenance' ? act.app.maintenance : Boolean(app?.following);
  const name = !isSwitch ? title : isOn ? t('Disable') : t('Enable');
  const about = aboutOf(act);
  return (
    <dialog ref={dialog} onClose={onClose} aria-labelledby="act">
      <form onSubmit={go}>
        <h2 id="act">
          {title}
          {app && <span class="soft"> {titleOf(app)}</span>}
          {act.kind === 'drain' && <span class="soft"> {act.node}</span>}
        </h2>
        {about && <p>{about}</p>}
        {act.kind === 'deploy' && textField('repo', t('Git repository'), 'https://git.example.com/shop.git')}
        {act.kind === 'deploy' && textField('branch', t('Branch or tag'))}
        {same && (
          <p class="warning">
            {rich(
              'This app already runs on {} as {}. It will be redeployed.',
              same.master,
              <a href={pageOf(same.name)}>{same.name}</a>,
            )}{' '}
            {fields.master &&
              fields.master !== same.master &&
              t('It will also be moved to {}.', fields.master)}
          </p>
        )}
        {(act.kind === 'deploy' || act.kind === 'move') && (
          <>
            {nodeField('master', t('Master: runs the app'), app?.master ?? '')}
            {nodeField('slave', t('Slave: stores a replica for failover'), fields.master)}
          </>
        )}
        {act.kind === 'migrate' && (
          <label>
            {t('Source app')}
            <select
              required
              value={fields.source}
              onChange={({ currentTarget }) => set({ source: currentTarget.value })}
            >
              <option value="">{t('Choose an app')}</option>
              {cluster?.apps
                .filter((each) => each.name !== act.app.name && each.volumes.length > 0)
                .map((each) => (
                  <option key={each.name} value={each.name}>
                    {each.name}
                  </option>
                ))}
            </select>
          </label>
        )}
        {act.kind === 'rollback' && (
          <fieldset>
            <legend>{t('Roll back to the state as of {}', moment(act.release.endedAt))}</legend>
            {(['all', 'code', 'data'] as const).map((data) => (
              <label key={data} class="choice">
                <input
                  type="radio"
                  name="data"
                  checked={fields.data === data}
                  onChange={() => set({ data })}
                />
                {DATA[data]}
              </label>
            ))}
          </fieldset>
        )}
        {act.kind === 'drain' && (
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
          <Preview plan={plan} isAsking={isAsking} isOpen={act.kind === 'drain' || act.kind === 'drill'} />
        )}
        <Trouble error={error} />
        {wanted && (
          <p class="command">
            <code>covey {wanted.command.map(quoted).join(' ')}</code>
          </p>
        )}
        {act.kind === 'destroy' && (
          <label>
            {t('Type {} to confirm', act.app.name)}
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
            class={act.kind === 'destroy' ? 'main grave' : 'main'}
            disabled={act.kind === 'destroy' && typed !== act.app.name}
            // Not `disabled`, which would take the focus from it.
            aria-disabled={isBusy}
          >
            {isReady || isAsking ? name : t('Show the plan')}
          </button>
        </div>
      </form>
    </dialog>
  );
}

/** Does nothing again before it is done: a second click is soon made. */
function useBusy() {
  const busy = useRef(false);
  const [isBusy, setIsBusy] = useState(false);
  const alone = async (work: () => Promise<void>) => {
    if (busy.current) return;
    busy.current = true;
    setIsBusy(true);
    await work();
    busy.current = false;
    setIsBusy(false);
  };
  return { isBusy, alone };
}

/**
 * The plan for what is wanted. One is asked for after the other: to make it the peer holds the
 * app's lock, and fetches the repository.
 */
function usePlan(wanted: Wanted | undefined) {
  const request = JSON.stringify(wanted && { [wanted.method.toLowerCase()]: wanted.request });
  const [found, setFound] = useState<{ request?: string; plan?: PlanReply; error?: Refusal }>({});
  const { isBusy: isAsking, alone } = useBusy();
  const ended = useRef(new AbortController());
  useEffect(() => () => ended.current.abort(), []);
  const look = () =>
    alone(async () => {
      if (request === undefined) return;
      setFound({});
      const found = ask<PlanReply>('Plan', JSON.parse(request), ended.current.signal).then(
        (plan) => ({ plan }),
        (error: Refusal) => ({ error }),
      );
      setFound({ request, ...(await found) });
    });
  // What was found for something else is of no use.
  const { plan, error } = found.request === request ? found : {};
  return { plan, error, isAsking, look };
}

/** What would be done, as the peer says it. */
function Preview({
  plan,
  isAsking,
  isOpen,
}: {
  plan: PlanReply | undefined;
  isAsking: boolean;
  isOpen: boolean;
}) {
  const steps = plan?.plan?.steps ?? [];
  const { bytes = -1, holdMs = -1 } = plan?.plan?.expected ?? {};
  return (
    <>
      <div role="status">
        {isAsking && <p class="soft">{t('Computing the plan. Nothing has changed yet.')}</p>}
        {bytes >= 0 && (
          <p>{t('About {} will be transferred, most of it while the app is still running.', size(bytes))}</p>
        )}
        {holdMs >= 0 && (
          <p>
            {t(
              'Requests will be held for about {}, as they were last time.',
              length(Math.max(holdMs, 1_000)),
            )}
          </p>
        )}
        <Warnings warnings={[...warningsIn(plan), ...warningsIn(plan?.plan)]} />
      </div>
      {plan && (
        <details open={isOpen}>
          <summary>{many(steps.length, 'step')}</summary>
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
