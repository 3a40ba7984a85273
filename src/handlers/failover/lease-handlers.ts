import type { LeaseObserver } from '../../lease/observer.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';

/** Handles a master's requests to confirm its lease, and a failover's request to stop doing so. */
export function leaseConfirmationHandlers(
  signs: Pick<LeaseObserver, 'confirm' | 'withdraw'>,
): Pick<RpcHandlers['Peer'], 'ConfirmLease' | 'WithdrawConfirmation'> {
  return {
    ConfirmLease: async ({ master }) => ({ epoch: signs.confirm(master) }),
    WithdrawConfirmation: async ({ master }) => ({ remainingMs: Math.ceil(signs.withdraw(master)) }),
  };
}
