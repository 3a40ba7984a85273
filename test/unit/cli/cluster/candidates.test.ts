import { expect, it } from 'vitest';
import { findDuplicates, valuesPerMachine } from '../../../../src/cli/cluster/candidates.ts';
import { onAllMachines } from '../../../../src/cli/cluster/parallel.ts';

it('an option has one value per machine, and only a zone can apply to all', () => {
  expect(valuesPerMachine('name', 'a,b', 2)).toEqual(['a', 'b']);
  expect(valuesPerMachine('zone', 'rack', 2)).toEqual(['rack', 'rack']);
  expect(() => valuesPerMachine('address', '10.0.0.1', 2)).toThrow('each of the 2 machines');
  expect(() => valuesPerMachine('zone', 'a,b', 3)).toThrow('each of the 3 machines');
});

it('two machines cannot share a name or an address', () => {
  const first = { name: 'debian', address: '10.0.0.1', machine: { target: 'root@a' } };
  expect(findDuplicates(first, [first]).join()).toContain('List each machine once');
  expect(findDuplicates({ ...first, address: '10.0.0.2' }, [first]).join()).toContain('--name');
  expect(findDuplicates({ ...first, address: '10.0.0.2', name: 'b' }, [first])).toEqual([]);
});

it('work on several machines reports every failure', async () => {
  const work = (name: string) =>
    name === 'b' ? Promise.resolve() : Promise.reject(new Error(`${name} failed.`));
  await expect(onAllMachines(['a', 'b', 'c'], work)).rejects.toThrow('a failed.\nc failed.');
});
