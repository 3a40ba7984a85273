import type { Summary__Output as Summary } from '../../src/generated/covey/v1/Summary.ts';
import { describeFailoverSettings } from '../app-settings/failover-text.ts';
import { useUi } from '../context.ts';
import { isNodeReachable } from '../facts.ts';
import { t } from '../i18n.ts';
import { Checkbox, SelectField } from '../ui/fields.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import type { DraftProps } from './draft.ts';
import { NO_SLAVE } from './draft.ts';

/** Shows the nodes that covey has chosen, and lets the user override them. */
export function PlacementFields({ draft, set, summary }: DraftProps & { summary: Summary | undefined }) {
  const { cluster, me } = useUi();
  const allowed = me?.limits?.nodes ?? [];
  const nodes = cluster.nodes
    .filter((node) => isNodeReachable(node) && !node.witness)
    .filter(({ name }) => allowed.length === 0 || allowed.includes(name))
    .map(({ name }) => [name, name] as const);
  const automatic = (role: 'master' | 'slave') =>
    ['', summary?.[role] && !draft[role] ? t('Automatic: {}', summary[role]) : t('Automatic')] as const;
  return (
    <>
      <div class="grid">
        <SelectField
          label={t('Master: runs the app')}
          options={[automatic('master'), ...nodes]}
          value={draft.master}
          onChange={(master) => set({ master, slave: master === draft.slave ? '' : draft.slave })}
        />
        <SelectField
          label={t('Replica: stores a copy of the data')}
          options={[
            automatic('slave'),
            ...nodes.filter(([name]) => name !== draft.master),
            [NO_SLAVE, t('None')],
          ]}
          value={draft.slave}
          onChange={(slave) => set({ slave })}
        />
      </div>
      <Checkbox
        label={t('Fail over automatically')}
        value={draft.failover}
        onChange={(failover) => set({ failover })}
      />
      {summary?.failover && (
        <small>
          <InlineCode text={describeFailoverSettings(summary.failover)} />
        </small>
      )}
    </>
  );
}
