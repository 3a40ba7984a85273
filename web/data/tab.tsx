import type { AppTabProps } from '../app/tab-props.ts';

export const DataTab = (_: AppTabProps) => null;
