import { ArrowRightFromLine, Ban, CirclePlay, Trash2 } from 'lucide';
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { Node__Output as Node } from '../../src/generated/covey/v1/Node.ts';
import { linkTo } from '../../src/lib/ui-links.ts';
import { callApi } from '../api.ts';
import { useUi } from '../context.ts';
import { formatCount } from '../format.ts';
import { t } from '../i18n.ts';
import { Alert } from '../ui/alert.tsx';
import { FormDialog } from '../ui/dialog.tsx';
import { showToast } from '../ui/toast.tsx';

/** Returns the actions that a node's state allows, and the open dialog, which the caller renders. */
export function useNodeActions() {
  const { openAction } = useUi();
  const [dialog, setDialog] = useState<ComponentChildren>();
  const onClose = () => setDialog(undefined);
  const actionsOf = (node: Node) => [
    node.cordon
      ? {
          title: t('Uncordon'),
          icon: CirclePlay,
          onSelect: () => openAction({ kind: 'uncordon', node: node.name }),
        }
      : {
          title: t('Cordon'),
          icon: Ban,
          onSelect: () => setDialog(<CordonDialog node={node} onClose={onClose} />),
        },
    node.state === 'alive'
      ? {
          title: t('Drain'),
          icon: ArrowRightFromLine,
          onSelect: () => openAction({ kind: 'drain', node: node.name }),
        }
      : {
          title: t('Remove'),
          icon: Trash2,
          isDanger: true,
          onSelect: () => setDialog(<RemoveNodeDialog node={node} onClose={onClose} />),
        },
  ];
  return { actionsOf, dialog };
}

interface DialogProps {
  node: Node;
  onClose: () => void;
}

function CordonDialog({ node: { name }, onClose }: DialogProps) {
  const cordon = async () => {
    await callApi('Cordon', { node: name, cordon: 'cordoned' });
    showToast(t('{} is cordoned.', name));
  };
  return (
    <FormDialog
      title={t('Cordon')}
      subject={name}
      description={t(
        'covey stops choosing this node for new apps and replicas. The node keeps its apps, replicas and traffic, and apps still fail over to it.',
      )}
      command={['node', 'cordon', name]}
      onSubmit={cordon}
      onClose={onClose}
    />
  );
}

function RemoveNodeDialog({ node: { name, masters, slaves }, onClose }: DialogProps) {
  const isInUse = masters + slaves > 0;
  const remove = async () => {
    await callApi('RemoveNode', { node: name });
    showToast(t('Removed {} from the cluster.', name));
    location.assign(linkTo('nodes'));
  };
  return (
    <FormDialog
      title={t('Remove')}
      subject={name}
      description={t(
        'Removes a permanently lost node from the cluster. Make sure that the machine stays off, or it will rejoin as an empty node.',
      )}
      command={['node', 'remove', name]}
      isDanger
      isIncomplete={isInUse}
      confirmation={isInUse ? undefined : name}
      onSubmit={remove}
      onClose={onClose}
    >
      {isInUse && (
        <Alert
          tone="warn"
          title={t(
            'This node still has {} and {}.',
            formatCount(masters, 'app'),
            formatCount(slaves, 'replica'),
          )}
        >
          <a href={linkTo('nodes', name, 'apps')} onClick={onClose}>
            {t('Fail over the apps and move the replicas first.')}
          </a>
        </Alert>
      )}
    </FormDialog>
  );
}
