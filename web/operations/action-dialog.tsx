import { useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import { appLinkOf } from '../../src/lib/ui-links.ts';
import { callApi } from '../api.ts';
import { useUi } from '../context.ts';
import { isNodeReachable } from '../facts.ts';
import { appTitleOf, formatCount, formatDateTime } from '../format.ts';
import { t } from '../i18n.ts';
import { FormDialog } from '../ui/dialog.tsx';
import { Checkbox, RadioGroup, SelectField } from '../ui/fields.tsx';
import { showToast } from '../ui/toast.tsx';
import { actionTitleOf, describeAction } from './action-texts.ts';
import { type ActionFields, buildActionCall, initialFields, type UiAction } from './actions.ts';
import { OperationDialog } from './operation-dialog.tsx';

/** These calls take effect at once, and have neither a plan nor steps. */
const IMMEDIATE_METHODS = ['Maintenance', 'Follow', 'Cordon'];

/** The dialog for one of the actions that several pages offer. */
export function ActionDialog({ action, onClose }: { action: UiAction; onClose: () => void }) {
  const [fields, setFields] = useState(() => initialFields(action));
  const call = buildActionCall(action, fields);
  const subject = subjectOf(action);
  const dialog = { title: actionTitleOf(action), subject, description: describeAction(action), onClose };
  if (call && IMMEDIATE_METHODS.includes(call.method)) {
    const submit = async () => {
      await callApi(call.method, call.request);
      showToast(t('{} was updated.', subject));
    };
    return (
      <FormDialog {...dialog} command={call.command} submitLabel={toggleLabelOf(action)} onSubmit={submit} />
    );
  }
  const showSteps = (id: string) => {
    if (action.kind === 'again') location.hash = appLinkOf(action.app.name, 'deployments', id);
  };
  return (
    <OperationDialog
      {...dialog}
      call={call}
      isDanger={action.kind === 'destroy'}
      confirmation={action.kind === 'destroy' ? action.app.name : undefined}
      onStarted={showSteps}
    >
      <ActionForm action={action} fields={fields} set={(changes) => setFields({ ...fields, ...changes })} />
    </OperationDialog>
  );
}

function subjectOf(action: UiAction): string {
  if ('node' in action) return action.node;
  return 'service' in action ? `${appTitleOf(action.app)} / ${action.service}` : appTitleOf(action.app);
}

function toggleLabelOf(action: UiAction): string | undefined {
  if (action.kind !== 'maintenance' && action.kind !== 'follow') return undefined;
  const isOn = action.kind === 'maintenance' ? action.app.maintenance : action.app.following;
  return isOn ? t('Disable') : t('Enable');
}

const ROLLBACK_SCOPES = [
  ['all', t('Code and data')],
  ['code', t('Code only (keep the current data)')],
  ['data', t('Data only')],
] as const;

interface FormProps {
  action: UiAction;
  fields: ActionFields;
  set: (changes: Partial<ActionFields>) => void;
}

function ActionForm({ action, fields, set }: FormProps) {
  const { cluster, me } = useUi();
  const nodeOptions = (app: App, excluded: string) => {
    const allowed = me?.limits?.nodes ?? app.allowedNodes;
    return cluster.nodes
      .filter((node) => isNodeReachable(node) && !node.witness && node.name !== excluded)
      .filter(({ name }) => allowed.length === 0 || allowed.includes(name))
      .map(({ name, masters }) => [name, `${name} (${formatCount(masters, 'app')})`] as const);
  };
  const slaveField = (app: App, none: string) => (
    <SelectField
      label={t('Replica: stores a copy of the data for failover')}
      value={fields.slave}
      options={[['', none], ...nodeOptions(app, fields.master)]}
      onChange={(slave) => set({ slave })}
    />
  );
  switch (action.kind) {
    case 'move':
      return (
        <>
          <SelectField
            label={t('Master: runs the app')}
            value={fields.master}
            options={[['', t('Choose a node')], ...nodeOptions(action.app, '')]}
            onChange={(to) => set(to === fields.slave ? initialFields({ ...action, to }) : { master: to })}
          />
          {slaveField(action.app, t('None'))}
        </>
      );
    case 'replica':
      return slaveField(action.app, t('Choose a node'));
    case 'migrate': {
      const sources = cluster.apps.filter(
        ({ name, volumes }) => name !== action.app.name && volumes.length > 0,
      );
      return (
        <SelectField
          label={t('Source app')}
          value={fields.source}
          options={[['', t('Choose an app')], ...sources.map(({ name }) => [name, name] as const)]}
          onChange={(source) => set({ source })}
        />
      );
    }
    case 'rollback':
      return (
        <RadioGroup
          label={t('Roll back to the state as of {}', formatDateTime(action.release.endedAt))}
          value={fields.data}
          options={ROLLBACK_SCOPES}
          onChange={(data) => set({ data })}
        />
      );
    case 'drain':
      return (
        <Checkbox
          label={t('Also move the replicas, because the node is leaving the cluster')}
          value={fields.replicas}
          onChange={(replicas) => set({ replicas })}
        />
      );
    default:
      return null;
  }
}
