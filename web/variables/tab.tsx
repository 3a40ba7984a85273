import type { AppTabProps } from '../app/tab-props.ts';
import { AdoptNotice } from '../app-settings/adopt.tsx';
import { useAppSettings } from '../app-settings/settings.ts';
import { useUi } from '../context.ts';
import { Loaded } from '../ui/states.tsx';
import { SecretsSection } from './secrets.tsx';
import { VariablesSection } from './variables.tsx';

export function VariablesTab({ app }: AppTabProps) {
  const { canAct } = useUi();
  return (
    <>
      <Loaded fetched={useAppSettings(app)}>
        {(settings) =>
          settings.hasSettings ? (
            <VariablesSection app={app} settings={settings} />
          ) : (
            <AdoptNotice app={app} />
          )
        }
      </Loaded>
      {canAct && <SecretsSection app={app} />}
    </>
  );
}
