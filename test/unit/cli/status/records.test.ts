import { expect, it } from 'vitest';
import { describeResolution } from '../../../../src/cli/status/records.ts';

const summary = (master: string) => ({ master, slave: '', commit: '', deployDate: '' });
const volume = (name: string, live: boolean, newest = '') => ({ volume: name, live, newest, newestAt: 0 });
const accept = (volumes: ReturnType<typeof volume>[], volumesProblem = '') =>
  describeResolution('accept', {
    app: 'shop',
    known: summary('n2'),
    consul: summary('n1'),
    volumes,
    volumesProblem,
  });

it("describes which data the node in Consul's record has, and the next step", () => {
  expect(accept([volume('db', true)])).toMatch(
    /^shop: The app will run on n1 with the data on that node\. n2 will remove its copy/,
  );
  expect(accept([volume('db', false, 'db@1')])).toMatch(
    /down until you run `covey snapshot restore shop`, because n1 has only snapshots of volume db \(db@1\)\. n2 will remove/,
  );
  expect(accept([volume('db', false, 'db@1'), volume('files', true)])).toContain(
    '`covey snapshot restore shop --volume db`,',
  );
  expect(accept([volume('db', false), volume('files', true)])).toMatch(
    /because n1 has neither the live data nor a snapshot of volume db\. .* `covey cluster records restore shop`, then `covey move shop --to n1 --same-commit`/,
  );
  expect(accept([], 'n1 does not answer')).toContain(
    'Cannot check which of its data is on n1: n1 does not answer',
  );
});
