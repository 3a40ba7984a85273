import type { UpFlags } from '../up/up-flags.ts';

export interface ImportFlags extends Omit<UpFlags, 'branch' | 'update' | 'wait' | 'requestId'> {
  rehearse?: boolean;
  pause?: boolean;
  project?: string;
  identity?: string;
  leave?: string[];
}
