import type { AppTabProps } from '../app/tab-props.ts';

export const VariablesTab = (_: AppTabProps) => null;
