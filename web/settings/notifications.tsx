import { Bell, Plus, Send } from 'lucide';
import { useState } from 'preact/hooks';
import type { NotificationResult__Output as NotificationResult } from '../../src/generated/covey/v1/NotificationResult.ts';
import type { TestNotificationReply__Output as TestNotificationReply } from '../../src/generated/covey/v1/TestNotificationReply.ts';
import { callApi } from '../api.ts';
import { useUi } from '../context.ts';
import { isNodeReachable } from '../facts.ts';
import { t } from '../i18n.ts';
import { Badge } from '../ui/badge.tsx';
import { Button } from '../ui/button.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { SelectField } from '../ui/fields.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { Card } from '../ui/layout.tsx';
import { Empty } from '../ui/states.tsx';
import { type Column, Table } from '../ui/table.tsx';
import { settingGroupOf } from './catalog.ts';
import { SettingList } from './list.tsx';
import { ReceiverDialog } from './receiver-dialog.tsx';
import type { SettingsProps } from './store.ts';
import { listSettings } from './values.ts';

const RESULT_COLUMNS: readonly Column<NotificationResult>[] = [
  {
    title: t('Receiver'),
    width: '40%',
    cell: ({ receiver, node }) => (
      <>
        {receiver}
        <small>{node}</small>
      </>
    ),
  },
  {
    title: t('Result'),
    cell: ({ error, hint }) =>
      error ? (
        <>
          <Badge tone="bad">{t('Failed')}</Badge>
          <small class="multiline">
            <InlineCode text={`${error}\n${hint}`} />
          </small>
        </>
      ) : (
        <Badge tone="ok">{t('Delivered')}</Badge>
      ),
  },
];

export function NotificationSettings(store: SettingsProps) {
  const { isAdmin, canAct } = useUi();
  const [dialog, setDialog] = useState<'add' | 'test'>();
  const onClose = () => setDialog(undefined);
  const receivers = listSettings(store.config).filter(({ key }) => settingGroupOf(key) === 'webhooks');
  const description = t(
    'Get a message by email, Slack, Matrix, ntfy or webhook if a node is lost or a deploy fails.',
  );
  const addButton = isAdmin && (
    <Button variant="primary" icon={Plus} onClick={() => setDialog('add')}>
      {t('Add a receiver')}
    </Button>
  );
  return (
    <>
      {receivers.length === 0 ? (
        <Empty icon={Bell} title={t('No notifications are set up.')} description={description}>
          {addButton}
        </Empty>
      ) : (
        <Card
          title={t('Receivers')}
          description={description}
          actions={
            canAct && (
              <>
                <Button icon={Send} onClick={() => setDialog('test')}>
                  {t('Send a test message')}
                </Button>
                {addButton}
              </>
            )
          }
        >
          <SettingList settings={receivers} {...store} />
        </Card>
      )}
      {dialog === 'add' && <ReceiverDialog {...store} onClose={onClose} />}
      {dialog === 'test' && <TestDialog onClose={onClose} />}
    </>
  );
}

function TestDialog({ onClose }: { onClose: () => void }) {
  const nodes = useUi().cluster.nodes.filter(isNodeReachable);
  const [node, setNode] = useState(nodes[0]?.name ?? '');
  const [reply, setReply] = useState<TestNotificationReply>();
  const send = async () => {
    setReply(undefined);
    setReply(await callApi<TestNotificationReply>('TestNotification', { node }));
    return 'stay';
  };
  return (
    <FormDialog
      title={t('Send a test message')}
      submitLabel={t('Send')}
      description={t('Each selected node sends one message to every receiver.')}
      command={['debug', 'test-notification', ...(node ? [node] : [])]}
      onSubmit={send}
      onClose={onClose}
    >
      <SelectField
        label={t('Node')}
        options={[['', t('All nodes')], ...nodes.map(({ name }) => [name, name] as const)]}
        value={node}
        onChange={setNode}
      />
      <div role="status">
        {reply && (
          <Table
            label={t('Result')}
            columns={RESULT_COLUMNS}
            rows={reply.results}
            keyOf={(result) => String(reply.results.indexOf(result))}
          />
        )}
      </div>
    </FormDialog>
  );
}
