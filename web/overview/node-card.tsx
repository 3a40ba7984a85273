import { Server } from 'lucide';
import { useState } from 'preact/hooks';
import type { Node__Output as Node } from '../../src/generated/covey/v1/Node.ts';
import { linkTo } from '../../src/lib/ui-links.ts';
import { useUi } from '../context.ts';
import { describeNodeState, isMasterLost, isNodeReachable } from '../facts.ts';
import { formatCount, formatSize } from '../format.ts';
import { t } from '../i18n.ts';
import { Badge } from '../ui/badge.tsx';
import { classes } from '../ui/classes.ts';
import { Icon } from '../ui/icon.tsx';
import { Meter } from '../ui/meter.tsx';

/** The type of the drag data that contains the name of an app. */
export const APP_DRAG_TYPE = 'application/x-covey-app';

/**
 * Shows a node's state and load. Dropping an app on the card offers to move the app there.
 * @param isCompact omits the load
 */
export function NodeCard({ node, isCompact = false }: { node: Node; isCompact?: boolean }) {
  const { cluster, isTenant, openAction } = useUi();
  const [isTarget, setIsTarget] = useState(false);
  const { word, tone } = describeNodeState(node);
  const onDragOver = (event: DragEvent) => {
    if (!event.dataTransfer?.types.includes(APP_DRAG_TYPE) || !isNodeReachable(node) || node.witness) return;
    event.preventDefault();
    setIsTarget(true);
  };
  const onDrop = (event: DragEvent) => {
    event.preventDefault();
    setIsTarget(false);
    const dropped = event.dataTransfer?.getData(APP_DRAG_TYPE);
    const app = cluster.apps.find(({ name }) => name === dropped);
    if (app && app.master !== node.name)
      openAction({ kind: 'move', app, to: node.name, isLost: isMasterLost(app, cluster.nodes) });
  };
  return (
    <article
      class={classes('card node-card', isCompact && 'compact', isTarget && 'drop-target')}
      aria-label={node.name}
      onDragOver={onDragOver}
      onDragLeave={() => setIsTarget(false)}
      onDrop={onDrop}
    >
      <div class="row spread">
        <b class="truncate">
          {!isCompact && <Icon icon={Server} />}
          {isTenant ? node.name : <a href={linkTo('nodes', node.name)}>{node.name}</a>}
        </b>
        <Badge tone={tone}>{word}</Badge>
      </div>
      {!isCompact && <NodeUsage node={node} />}
    </article>
  );
}

function NodeUsage({ node }: { node: Node }) {
  const { load } = node;
  const roles = node.witness
    ? t('Witness')
    : `${formatCount(node.masters, 'app')}, ${formatCount(node.slaves, 'replica')}`;
  return (
    <>
      {load && isNodeReachable(node) && (
        <div class="node-meters">
          <Meter title={t('CPU')} fraction={load.load / Math.max(1, load.cpus)} />
          <Meter title={t('Memory')} fraction={1 - load.memoryAvailableBytes / load.memoryBytes} />
          <Meter
            title={t('Disk')}
            fraction={1 - load.storeFreeBytes / load.storeBytes}
            tooltip={t('{} free for volumes', formatSize(load.storeFreeBytes))}
          />
        </div>
      )}
      {node.state === 'alive' && node.silent && (
        <p class="muted">{t('The apps on this node may still be running.')}</p>
      )}
      <small>{[roles, node.zone].filter(Boolean).join(' · ')}</small>
    </>
  );
}
