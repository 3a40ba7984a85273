import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import { useUi } from '../context.ts';
import { describeAppState } from '../facts.ts';
import { capitalize } from '../format.ts';
import { t, translateTerm } from '../i18n.ts';
import { useRunningOperationOf } from '../state.ts';
import { Badge } from '../ui/badge.tsx';

/** Shows the state of an app, or the operation that this user is running on it. */
export function AppStatusBadge({ app }: { app: App }) {
  const { cluster } = useUi();
  const operation = useRunningOperationOf(app.name);
  if (operation)
    return <Badge tone="busy">{capitalize(t('{} in progress', translateTerm(operation)))}</Badge>;
  const { word, tone } = describeAppState(app, cluster.facts);
  return <Badge tone={tone}>{word}</Badge>;
}
