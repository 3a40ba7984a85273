import type { UpOperationFlags } from './deploy.ts';
import type { SettingsFlags } from './flags.ts';

export interface UpFlags extends SettingsFlags, UpOperationFlags {
  branch?: string;
  master?: string;
  /** False with `--no-replica`. */
  slave?: string | false;
  failover?: boolean;
  durable?: boolean;
  set?: string[];
  share?: string[];
  update?: boolean;
  forceRecreate?: boolean;
  allowHostAccess?: boolean;
}
