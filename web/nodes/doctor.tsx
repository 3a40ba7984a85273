import { RefreshCw } from 'lucide';
import type { DoctorReply__Output as DoctorReply } from '../../src/generated/covey/v1/DoctorReply.ts';
import type { Finding__Output as Finding } from '../../src/generated/covey/v1/Finding.ts';
import type { Node__Output as Node } from '../../src/generated/covey/v1/Node.ts';
import { callApi } from '../api.ts';
import { t } from '../i18n.ts';
import { useFetchedOnce } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { Command } from '../ui/code.tsx';
import { Icon } from '../ui/icon.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { Section } from '../ui/layout.tsx';
import { Loaded } from '../ui/states.tsx';
import { type Column, Table } from '../ui/table.tsx';
import { TONE_ICONS } from '../ui/tone.ts';

const COLUMNS: readonly Column<Finding>[] = [
  {
    title: t('Passed check'),
    width: '30%',
    sortBy: ({ check }) => check,
    cell: ({ check }) => (
      <>
        <span class="toned" data-tone="ok">
          <Icon icon={TONE_ICONS.ok} />
        </span>{' '}
        {check}
      </>
    ),
  },
  {
    title: t('Result'),
    cell: ({ found }) => (
      <span class="muted multiline">
        <InlineCode text={found} />
      </span>
    ),
  },
];

/** Runs the checks of `covey node doctor` on a node. */
export function NodeDoctor({ node: { name } }: { node: Node }) {
  const doctor = useFetchedOnce((signal) => callApi<DoctorReply>('Doctor', { node: name }, signal), name);
  return (
    <Section
      title={t('Doctor')}
      description={t('Checks the disks, Docker, Consul, proxies, certificates and network of this node.')}
      actions={
        <Button icon={RefreshCw} isBusy={doctor.isLoading} onClick={doctor.reload}>
          {t('Run again')}
        </Button>
      }
    >
      <Loaded fetched={doctor}>{({ findings }) => <Findings findings={findings} />}</Loaded>
      <Command command={['node', 'doctor', name]} />
    </Section>
  );
}

function Findings({ findings }: { findings: readonly Finding[] }) {
  const { error = [], warning = [], ok = [] } = Object.groupBy(findings, ({ state }) => state);
  return (
    <>
      {[...error, ...warning].map((finding) => (
        <FindingAlert key={finding.check} finding={finding} />
      ))}
      <Alert
        role="status"
        tone={ok.length === findings.length ? 'ok' : 'neutral'}
        title={t('Checks passed: {} of {}.', ok.length, findings.length)}
      />
      {ok.length > 0 && (
        <Table label={t('Passed checks')} columns={COLUMNS} rows={ok} keyOf={({ check }) => check} />
      )}
    </>
  );
}

/** Shows a failed check with its fix. */
export const FindingAlert = ({ finding: { check, state, found, hint } }: { finding: Finding }) => (
  <Alert tone={state === 'error' ? 'bad' : 'warn'} title={<InlineCode text={t('{}: {}', check, found)} />}>
    <p class="muted">
      <InlineCode text={hint} />
    </p>
  </Alert>
);
