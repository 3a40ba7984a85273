import { upstreamOf } from '../domains/addresses.ts';
import { DnsBadge } from '../domains/dns.tsx';
import { DomainFields } from '../domains/domain-fields.tsx';
import { LabelChoiceFields } from '../domains/label-choices.tsx';
import { displayUrlOf } from '../format.ts';
import { t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { TextField } from '../ui/fields.tsx';
import type { DraftProps } from './draft.ts';
import type { Analysis } from './use-analysis.ts';

/** The name and the domain of a new app, with the DNS state and the peer's suggestions. */
export function AddressFields({ draft, set, analysis }: DraftProps & { analysis: Analysis }) {
  const { summary, plan } = analysis;
  const [site] = summary?.sites ?? [];
  const choices = summary?.upstreamChoices ?? [];
  const chooseDomain = (suggestion: string) => {
    const [domain = '', upstream = ''] = suggestion.split('=');
    set({ domain, upstream });
  };
  return (
    <>
      <TextField
        label={t('Name')}
        value={analysis.name}
        error={analysis.nameError}
        isRequired
        hint={
          analysis.usesQuota &&
          t('Choose the name first: each analyzed name counts as an app in your quota for a day.')
        }
        onChange={(name) => set({ name: name.trim() })}
      />
      <DomainFields value={draft} detected={site && upstreamOf(site)} onChange={set} />
      {draft.domain === '' && (
        <Suggestions
          title={t('The compose file suggests:')}
          values={summary?.suggestedDomains ?? []}
          onChoose={chooseDomain}
        />
      )}
      {[...Map.groupBy(choices, ({ url }) => displayUrlOf(url))].map(([domain, sites]) => (
        <Suggestions
          key={domain}
          title={t('Which service serves {}?', domain)}
          values={sites.map(upstreamOf)}
          onChoose={(upstream) => set({ domain, upstream })}
        />
      ))}
      <LabelChoiceFields
        undecided={summary?.undecidedLabels ?? []}
        value={draft.labels}
        onChange={(labels) => set({ labels })}
      />
      {plan?.plan?.summary?.dns.map((dns) => (
        <p key={dns.host} class="row">
          <DnsBadge dns={dns} />
          <small class="multiline">{dns.host}</small>
        </p>
      ))}
    </>
  );
}

const Suggestions = ({
  title,
  values,
  onChoose,
}: {
  title: string;
  values: readonly string[];
  onChoose: (value: string) => void;
}) =>
  values.length > 0 && (
    <Alert tone="neutral" title={title}>
      <div class="row">
        {values.map((value) => (
          <Button key={value} isSmall onClick={() => onChoose(value)}>
            <span class="truncate">{value}</span>
          </Button>
        ))}
      </div>
    </Alert>
  );
