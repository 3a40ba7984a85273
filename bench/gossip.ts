// Simulates src/gossip to measure how quickly a change reaches all nodes and how many bytes that
// needs.
// Usage: `npm run bench:gossip -- [--nodes 3,50,1000] [--seeds 20]`
// bench/README.md explains the three tables that it prints.
import { parseArgs } from 'node:util';
import { measureCosts, measureJoin, measureSpread, type Spread } from './gossip/runs.ts';
import { costsTable, joinTable, spreadTable } from './gossip/table.ts';

const { values } = parseArgs({
  options: {
    nodes: { type: 'string', default: '3,10,50,200,1000' },
    seeds: { type: 'string', default: '20' },
  },
});
const sizes = values.nodes.split(',').map(Number);
const seeds = Array.from({ length: Number(values.seeds) }, (_, index) => index + 1);

const spreads: Spread[] = [];
for (const nodes of sizes)
  for (const loss of [0, 0.2])
    for (const news of [true, false]) spreads.push(await measureSpread({ nodes, loss, news }, seeds));
print(`One change, ${seeds.length} seeds each:\n\n${spreadTable(spreads)}`);

const costResults = [];
for (const nodes of sizes) costResults.push(await measureCosts(nodes));
print(`Bytes that a node sends in a round, ten entries a node:\n\n${costsTable(costResults)}`);

const joins = [];
for (const nodes of sizes) joins.push(await measureJoin(nodes, seeds.slice(0, 3)));
print(`A node that starts and knows nobody's entries, and a cluster of such nodes:\n\n${joinTable(joins)}`);

function print(text: string): void {
  process.stdout.write(`${text}\n\n`);
}
