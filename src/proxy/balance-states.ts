import { appIn, type BalanceState, type ClusterView } from '../cluster/view.ts';

/** This node's local load balancing state of apps, which overrides their records. */
export interface BalanceStates {
  /** Sets the state of an app. Undefined clears it. */
  set(app: string, state: BalanceState | undefined): void;
  /** Returns the view with the states added, and drops the states that no longer apply. */
  addTo(view: ClusterView): ClusterView;
}

export function createBalanceStates(node: string): BalanceStates {
  const states = new Map<string, BalanceState>();

  const stillApplies = (view: ClusterView, name: string, state: BalanceState): boolean => {
    const app = appIn(view, name);
    if (app === undefined || !('record' in app)) return app !== undefined;
    const isHere = app.record.balanced?.nodes.includes(node) ?? false;
    return isHere && ('out' in state || state.index === app.index);
  };

  return {
    set: (app, state) => {
      if (state === undefined) states.delete(app);
      else states.set(app, state);
    },
    addTo: (view) => {
      for (const [name, state] of states) if (!stillApplies(view, name, state)) states.delete(name);
      const { balance: before, ...rest } = view;
      const plain: ClusterView = before === undefined ? view : rest;
      return states.size === 0 ? plain : { ...rest, balance: new Map(states) };
    },
  };
}
