import { useEffect, useState } from 'preact/hooks';
import type { LoadsReply__Output as LoadsReply } from '../../src/generated/covey/v1/LoadsReply.ts';
import type { PastLoad__Output as PastLoad } from '../../src/generated/covey/v1/PastLoad.ts';
import { ask, type Refusal } from '../api.ts';
import { Charts } from '../chart.tsx';
import { timesOf } from '../facts.ts';
import { t } from '../say.ts';
import { Trouble } from '../trouble.tsx';
import { size } from '../words.ts';

/** In milliseconds: a number more comes each ten minutes. */
const AGAIN = 60_000;

/** All nodes come in one answer, which is good for each that somebody opens. */
let last: { at: number; reply: Promise<LoadsReply> } | undefined;
function loads(): Promise<LoadsReply> {
  if (last && Date.now() - last.at < AGAIN) return last.reply;
  last = { at: Date.now(), reply: ask<LoadsReply>('Loads') };
  last.reply.catch(() => {
    last = undefined;
  });
  return last.reply;
}

/** How busy a node was in the last 24 hours. */
export function Day({ node }: { node: string }) {
  const [its, setIts] = useState<{ since: number; load: PastLoad | undefined }>();
  const [error, setError] = useState<Refusal>();
  useEffect(() => {
    const look = () =>
      loads().then(({ nodes, since }) => {
        setIts({ since, load: nodes.find(({ name }) => name === node) });
        setError(undefined);
      }, setError);
    void look();
    const timer = setInterval(() => document.hidden || look(), AGAIN);
    return () => clearInterval(timer);
  }, [node]);
  if (its && !its.load) return <p class="soft">{t('No data for this node yet.')}</p>;
  const curve = (title: string, numbers: readonly number[]) => ({
    title,
    numbers,
    top: 100,
    say: (value: number) => `${value} %`,
  });
  return (
    <>
      <Trouble error={error} />
      {its?.load && (
        <Charts
          curves={[
            curve(t('CPU'), its.load.cpu),
            curve(t('Memory'), its.load.memory),
            curve(t('Disk'), its.load.store),
            {
              title: t('Network'),
              numbers: its.load.networkKb,
              say: (value) => t('{} per second', size(value * 1_000)),
            },
          ]}
          timeOf={timesOf(its.since, its.load.cpu.length)}
        />
      )}
    </>
  );
}
