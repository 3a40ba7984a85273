import { useEffect, useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import { useUi } from '../context.ts';
import { appTitleOf } from '../format.ts';
import { t } from '../i18n.ts';
import { APP_DRAG_TYPE, NodeCard } from './node-card.tsx';

/**
 * Lets the user drag an app to a node. If no node card is in view, `dropTargets` shows all nodes at
 * the top of the window during the drag.
 */
export function useAppDrag() {
  const { nodes } = useUi().cluster;
  const [dragged, setDragged] = useState<App>();
  useEffect(() => {
    // `dragend` is lost if scrolling has removed the row. The pointer moves only after the drag.
    const listening = new AbortController();
    for (const type of dragged ? ['dragend', 'pointermove'] : [])
      addEventListener(type, () => setDragged(undefined), { signal: listening.signal });
    return () => listening.abort();
  }, [dragged]);
  const onDragStart = (app: App, event: DragEvent) => {
    event.dataTransfer?.setData(APP_DRAG_TYPE, app.name);
    const firstCardTop = document.querySelector('.node-card')?.getBoundingClientRect().top ?? -1;
    // Chromium cancels a drag if the page changes while the drag starts.
    if (firstCardTop < 0) requestAnimationFrame(() => setDragged(app));
  };
  const dropTargets = dragged && (
    <div class="card drop-targets">
      <b>{t('Drop {} on a node to move it', appTitleOf(dragged))}</b>
      <div class="node-grid-compact">
        {nodes.map((node) => (
          <NodeCard key={node.name} node={node} isCompact />
        ))}
      </div>
    </div>
  );
  return { onDragStart, dropTargets };
}
