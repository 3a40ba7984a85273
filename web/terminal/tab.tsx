import type { AppTabProps } from '../app/tab-props.ts';

export const TerminalTab = (_: AppTabProps) => null;
