import type { IconNode } from 'lucide';
import { Boxes, Braces, Database, DoorOpen, Server } from 'lucide';
import type { ComponentChildren } from 'preact';
import type { Entrance__Output as Entrance } from '../../src/generated/covey/v1/Entrance.ts';
import type { Summary__Output as Summary } from '../../src/generated/covey/v1/Summary.ts';
import type { SummaryPort__Output as SummaryPort } from '../../src/generated/covey/v1/SummaryPort.ts';
import { upstreamOf } from '../domains/addresses.ts';
import { formatCount } from '../format.ts';
import { t } from '../i18n.ts';
import { EntranceList } from '../operations/entrances.tsx';
import { Collapsible } from '../ui/collapsible.tsx';
import { Checkbox, Segmented, TextField } from '../ui/fields.tsx';
import { Icon } from '../ui/icon.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { Facts } from '../ui/layout.tsx';
import { Loading } from '../ui/states.tsx';
import { parseDotenv } from '../variables/dotenv.ts';
import { DotenvField } from '../variables/dotenv-field.tsx';
import type { VariableEdit } from '../variables/edits.ts';
import { mergeEdits, VALUE_SOURCES } from '../variables/edits.ts';
import { DataFields } from './data-fields.tsx';
import type { DraftProps } from './draft.ts';
import { PlacementFields } from './placement-fields.tsx';

/** The services, entrances, variables, data and nodes of a new app. The fields stay usable without a summary. */
export function Detected({
  summary,
  entrances,
  isPending,
  ...form
}: DraftProps & { summary: Summary | undefined; entrances: readonly Entrance[]; isPending: boolean }) {
  if (!summary && isPending && form.draft.env === '') return <Loading />;
  return (
    <>
      {summary && (
        <Group icon={Boxes} title={t('Services')}>
          <Services {...form} summary={summary} />
        </Group>
      )}
      {entrances.length > 0 && (
        <Group icon={DoorOpen} title={t('Entrances')}>
          <EntranceList entrances={entrances} />
        </Group>
      )}
      <Group icon={Braces} title={t('Variables')}>
        <Variables {...form} />
      </Group>
      {summary && (
        <Group icon={Database} title={t('Data')}>
          <DataFields {...form} summary={summary} />
        </Group>
      )}
      <Group icon={Server} title={t('Placement')}>
        <PlacementFields {...form} summary={summary} />
      </Group>
    </>
  );
}

const Group = ({ icon, title, children }: { icon: IconNode; title: string; children: ComponentChildren }) => (
  <div class="new-app-group stack tight">
    <h3 class="row">
      <Icon icon={icon} />
      {title}
    </h3>
    {children}
  </div>
);

const Services = ({
  summary: { services, ports, needs, differences },
  ...form
}: DraftProps & { summary: Summary }) => (
  <>
    <Facts
      facts={services.map(({ name, image, built, prefersImage }) => [
        name,
        <>
          {built && !prefersImage ? t('Built from the source') : <code>{image}</code>}
          {built && prefersImage && ` ${t('if it is available, otherwise built from the source')}`}
          {ports
            .filter(({ service }) => service === name)
            .map((port) => (
              <PortChoice key={portLabelOf(port)} {...form} port={port} />
            ))}
        </>,
      ])}
    />
    {needs.length > 0 && <small>{t('The nodes must provide {}.', needs.join(', '))}</small>}
    {differences.length > 0 && (
      <Collapsible title={t('Differences from Docker Compose: {}', String(differences.length))}>
        {() => (
          <ul>
            {differences.map(({ id, message, fix }) => (
              <li key={id}>
                <InlineCode text={`${message} ${fix}`} />
              </li>
            ))}
          </ul>
        )}
      </Collapsible>
    )}
  </>
);

const portLabelOf = ({ published, protocol, service, target }: SummaryPort): string =>
  `${published}/${protocol} → ${upstreamOf({ service, port: target })}`;

/** Opens or closes a port that has one fixed number. The list of entrances shows the result. */
function PortChoice({ draft: { publish, unpublish }, set, port }: DraftProps & { port: SummaryPort }) {
  const number = Number(port.published);
  if (!(number > 0) || port.reach === 'site') return null;
  const isOpen = publish.includes(number) || (port.reach !== 'closed' && !unpublish.includes(number));
  const choose = (isOn: boolean) => {
    const listedIf = (ports: readonly number[], isListed: boolean) => [
      ...ports.filter((each) => each !== number),
      ...(isListed ? [number] : []),
    ];
    set({ publish: listedIf(publish, isOn), unpublish: listedIf(unpublish, !isOn) });
  };
  return (
    <small>
      <Checkbox label={t('Open port {}', portLabelOf(port))} value={isOpen} onChange={choose} />
    </small>
  );
}

function Variables({ draft, set }: DraftProps) {
  const pasted = parseDotenv(draft.env).edits.map(({ name }) => name);
  const change = (edit: VariableEdit) => set({ variables: mergeEdits(draft.variables, [edit]) });
  return (
    <>
      {draft.variables
        .filter(({ name }) => !pasted.includes(name))
        .map((edit) => (
          <div key={edit.name} class="stack tight">
            <div class="row spread">
              <code class="multiline">{edit.name}</code>
              <Segmented
                label={edit.name}
                options={VALUE_SOURCES}
                value={edit.action}
                onChange={(action) => change({ ...edit, action })}
              />
            </div>
            {edit.action === 'set' && (
              <TextField
                label={t('Value of {}', edit.name)}
                example={t('Required')}
                isLabelHidden
                isSecret
                value={edit.value}
                onChange={(value) => change({ ...edit, value })}
              />
            )}
          </div>
        ))}
      {draft.variables.length > 0 && <small>{t('Values are stored encrypted and are never shown.')}</small>}
      <Collapsible
        title={
          pasted.length > 0
            ? t('From a .env file: {}', formatCount(pasted.length, 'variable'))
            : t('Paste a .env file')
        }
      >
        {() => <DotenvField value={draft.env} onChange={(env) => set({ env })} />}
      </Collapsible>
    </>
  );
}
