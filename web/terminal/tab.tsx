import { Lock, RefreshCw, SquareTerminal } from 'lucide';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { AppContainer__Output as AppContainer } from '../../src/generated/covey/v1/AppContainer.ts';
import { appLinkOf } from '../../src/lib/ui-links.ts';
import type { ApiError } from '../api.ts';
import type { AppTabProps } from '../app/tab-props.ts';
import { useUi } from '../context.ts';
import { t } from '../i18n.ts';
import { ErrorAlert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { SelectField } from '../ui/fields.tsx';
import { Empty } from '../ui/states.tsx';
import { runShell } from './shell.ts';

/** The tab `#/app/APP/terminal[/SERVICE[/NODE/CONTAINER]]`. */
export function TerminalTab(props: AppTabProps) {
  const { canAct } = useUi();
  return canAct ? (
    <Terminal {...props} />
  ) : (
    <Empty icon={Lock} title={t('Your role cannot open a terminal')} />
  );
}

const pathOf = ({ service, node, name }: AppContainer) => [service, node, name];

function Terminal({ app, details, path }: AppTabProps) {
  const running = details.containers.filter(({ state }) => state === 'running');
  const matching = running.filter((each) => path.every((segment, at) => segment === pathOf(each)[at]));
  const selected = matching.find(({ node }) => node === app.master) ?? matching[0];
  const { box, container, exitCode, error, reconnect } = useShell(app.name, selected, path.join('/'));
  const linkOf = (each: AppContainer) => appLinkOf(app.name, 'terminal', ...pathOf(each));
  const titleOf = ({ service, name, node }: AppContainer) =>
    running.filter((each) => each.service === service).length > 1 ? t('{} on {}', name, node) : service;
  const options = new Map(running.map((each) => [linkOf(each), titleOf(each)]));
  const value = container ? linkOf(container) : '';
  if (!options.has(value)) options.set(value, container?.name ?? '–');
  const isClosed = error !== undefined || exitCode !== undefined;
  return (
    <>
      <div class="row spread">
        <div class="row">
          <SelectField
            isLabelHidden
            label={t('Container')}
            value={value}
            options={[...options]}
            onChange={(link) => location.assign(link)}
          />
          <Button
            icon={RefreshCw}
            variant={isClosed ? 'primary' : undefined}
            isDisabled={!selected}
            onClick={reconnect}
          >
            {t('Reconnect')}
          </Button>
          <p role="status" class="muted">
            {exitCode !== undefined &&
              (exitCode === 0 ? t('The shell exited.') : t('The shell exited with status {}.', exitCode))}
          </p>
        </div>
        {container && <small>{t('Press Shift+Tab to leave the terminal')}</small>}
      </div>
      <ErrorAlert error={error} isNested />
      {container ? (
        <section class="card full-height" aria-label={t('Terminal in {}', container.service)}>
          <div class="terminal-screen" ref={box} />
        </section>
      ) : (
        <Empty
          icon={SquareTerminal}
          title={t('No running container')}
          description={t('Start the app, or choose another container.')}
        />
      )}
    </>
  );
}

/**
 * Runs a shell in the selected container. The container changes only with `key` or on `reconnect`,
 * so that a deploy or a crash never redirects the user's typing to another one.
 */
function useShell(app: string, selected: AppContainer | undefined, key: string) {
  const box = useRef<HTMLDivElement>(null);
  const [attempt, setAttempt] = useState(0);
  const [outcome, setOutcome] = useState<{ exitCode?: number; error?: ApiError }>({});
  const container = useMemo(() => selected, [key, attempt]);
  useEffect(() => {
    setOutcome({});
    if (!container || !box.current) return;
    const controller = new AbortController();
    const { signal } = controller;
    runShell({ app, container: container.name, node: container.node }, box.current, signal).then(
      (exitCode) => setOutcome({ exitCode }),
      (error: ApiError) => signal.aborted || setOutcome({ error }),
    );
    return () => controller.abort();
  }, [key, attempt]);
  return { box, container, ...outcome, reconnect: () => setAttempt(attempt + 1) };
}
