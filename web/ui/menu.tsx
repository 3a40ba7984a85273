import { Ellipsis, type IconNode } from 'lucide';
import { useId, useRef } from 'preact/hooks';
import { Button } from './button.tsx';

interface MenuItem {
  title: string;
  icon: IconNode;
  isDanger?: boolean;
  onSelect: () => void;
}

/** The distance between the menu and its button or the edge of the window. */
const MARGIN_PX = 6;

/** A button that opens a list of less common actions. Items that are `false` are omitted. */
export function Menu({
  label,
  items,
  isSmall = false,
}: {
  label: string;
  items: readonly (MenuItem | false)[];
  isSmall?: boolean;
}) {
  const id = useId();
  const menu = useRef<HTMLDivElement>(null);
  // Open towards the middle of the window, where the menu has the most space.
  const placeAtButton = () => {
    const button = menu.current?.previousElementSibling?.getBoundingClientRect();
    if (!button || !menu.current) return;
    const { clientWidth, clientHeight } = document.documentElement;
    const [isLow, isRight] = [button.top > clientHeight / 2, button.left > clientWidth / 2];
    Object.assign(menu.current.style, {
      top: isLow ? '' : `${button.bottom + MARGIN_PX}px`,
      bottom: isLow ? `${clientHeight - button.top + MARGIN_PX}px` : '',
      left: isRight ? '' : `min(${button.left}px, 100vw - 18rem)`,
      right: isRight ? `min(${clientWidth - button.right}px, 100vw - 18rem)` : '',
    });
  };
  const select = ({ onSelect }: MenuItem) => {
    menu.current?.hidePopover();
    onSelect();
  };
  return (
    <>
      <Button icon={Ellipsis} label={label} isSmall={isSmall} opens={id} onClick={placeAtButton} />
      <div class="menu" id={id} ref={menu} popover="auto">
        {items.map(
          (item) =>
            item && (
              <Button
                key={item.title}
                icon={item.icon}
                variant={item.isDanger ? 'danger' : undefined}
                onClick={() => select(item)}
              >
                {item.title}
              </Button>
            ),
        )}
      </div>
    </>
  );
}
