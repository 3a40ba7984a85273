/**
 * Runs the corpus against Caddy 1, and records the responses as the expected results for covey:
 *
 *     node test/integration/proxy/v1-corpus/answers.ts PATH-OF-CADDY-1
 *
 * To build Caddy 1.0.5, write a `main` that calls `caddymain.Run()` from the Go module
 * github.com/caddyserver/caddy, and run `go build`.
 */
import { runOnCaddy1 } from './caddy1.ts';
import { readCorpus, writeResponses } from './corpus.ts';

const [binary] = process.argv.slice(2);
if (binary === undefined) throw new Error('usage: node answers.ts PATH-OF-CADDY-1');
const served = (await readCorpus()).filter(({ refused }) => refused === undefined);
const responses = await runOnCaddy1(binary, served);
await writeResponses(responses);
