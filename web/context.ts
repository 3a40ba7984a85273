import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { WhoAmIReply__Output as WhoAmI } from '../src/generated/covey/v1/WhoAmIReply.ts';
import type { UiAction } from './operations/actions.ts';
import type { ClusterState } from './state.ts';

/** The signed-in user's permissions. They only hide controls: the peer checks every call. */
interface Permissions {
  /** False for a read-only user. */
  canAct: boolean;
  isAdmin: boolean;
  isTenant: boolean;
}

/** The state that all pages share. */
export interface UiContext extends Permissions {
  /** Undefined if the call that identifies the user has failed. */
  me: WhoAmI | undefined;
  cluster: ClusterState;
  /** Opens the dialog of a common action. */
  openAction: (action: UiAction) => void;
}

/** Returns the permissions of a role. `peer` is a node's own certificate, which has full access. */
export const permissionsOf = (role: string | undefined): Permissions => ({
  canAct: role !== 'viewer' && role !== 'monitor' && role !== 'site-user',
  isAdmin: role === 'admin' || role === 'peer',
  isTenant: role === 'tenant',
});

export const Ui = createContext<UiContext | undefined>(undefined);

export function useUi(): UiContext {
  const context = useContext(Ui);
  if (!context) throw new Error('useUi was called outside of a page.');
  return context;
}

export interface PageProps {
  /** The segments of the URL after the name of the page. */
  path: readonly string[];
}
