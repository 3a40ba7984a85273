import type { ComponentChildren, ComponentType } from 'preact';
import { useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';

export interface AppDialogProps {
  app: App;
  onClose: () => void;
}

/** Returns the open dialog for the caller to render, and a function that opens one. */
export function useDialogSlot() {
  const [dialog, setDialog] = useState<ComponentChildren>();
  const open = <Props extends { onClose: () => void }>(
    Content: ComponentType<Props>,
    props: NoInfer<Omit<Props, 'onClose'>>,
  ) => setDialog(<Content {...(props as Props)} key={props} onClose={() => setDialog(undefined)} />);
  return [dialog, open] as const;
}
