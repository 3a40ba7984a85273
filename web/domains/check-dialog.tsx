import { RefreshCw } from 'lucide';
import type { CheckDomainReply__Output as CheckDomainReply } from '../../src/generated/covey/v1/CheckDomainReply.ts';
import type { DomainStep__Output as DomainStep } from '../../src/generated/covey/v1/DomainStep.ts';
import { callApi } from '../api.ts';
import type { StatusLabel } from '../facts.ts';
import { t } from '../i18n.ts';
import { useFetchedOnce } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { Badge } from '../ui/badge.tsx';
import { Button } from '../ui/button.tsx';
import { Command } from '../ui/code.tsx';
import { Dialog } from '../ui/dialog.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { Loaded } from '../ui/states.tsx';
import { type Column, Table } from '../ui/table.tsx';

const STEP_TITLES: Readonly<Record<string, string>> = {
  dns: t('DNS'),
  caa: 'CAA',
  cdn: 'CDN',
  ports: t('Ports'),
  certificate: t('Certificate'),
  route: t('Route'),
  container: t('Container'),
};

const STEP_STATES: Readonly<Record<string, StatusLabel>> = {
  ok: { word: t('Passed'), tone: 'ok' },
  warning: { word: t('Warning'), tone: 'warn' },
  failed: { word: t('Failed'), tone: 'bad' },
  skipped: { word: t('Skipped'), tone: 'neutral' },
};

const titleOf = ({ name }: DomainStep): string => STEP_TITLES[name] ?? name;

const COLUMNS: readonly Column<DomainStep>[] = [
  { title: t('Step'), cell: titleOf },
  {
    title: t('State'),
    cell: ({ state }) => (
      <Badge tone={STEP_STATES[state]?.tone ?? 'neutral'}>{STEP_STATES[state]?.word ?? state}</Badge>
    ),
  },
  {
    title: t('Result'),
    cell: ({ state, message, fix }) => (
      <span class="muted multiline">
        <InlineCode text={state === 'warning' ? `${message} ${fix}` : message} />
      </span>
    ),
  },
];

/** Runs `covey domain check` for `HOST[/PATH]`. */
export function DomainCheckDialog({ site, onClose }: { site: string; onClose: () => void }) {
  const check = useFetchedOnce(
    (signal) => callApi<CheckDomainReply>('CheckDomain', { host: site }, signal),
    site,
  );
  return (
    <Dialog
      isWide
      title={t('Check the domain')}
      subject={site}
      onClose={onClose}
      actions={
        <Button icon={RefreshCw} isBusy={check.isLoading} onClick={check.reload}>
          {t('Run again')}
        </Button>
      }
    >
      <Loaded fetched={check}>{(reply) => <CheckResult reply={reply} />}</Loaded>
      <Command command={['domain', 'check', site]} />
    </Dialog>
  );
}

function CheckResult({ reply: { steps, failedStep } }: { reply: CheckDomainReply }) {
  const failed = steps.find(({ name }) => name === failedStep);
  return (
    <>
      {failed ? (
        <Alert
          role="status"
          tone="bad"
          title={<InlineCode text={t('{}: {}', titleOf(failed), failed.message)} />}
        >
          <p class="muted">
            <InlineCode text={failed.fix} />
          </p>
        </Alert>
      ) : (
        <Alert role="status" tone="ok" title={t('No step failed.')} />
      )}
      <Table label={t('Steps')} columns={COLUMNS} rows={steps} keyOf={({ name }) => name} />
    </>
  );
}
