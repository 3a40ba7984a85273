// `npm run proto:baseline` runs this file. It saves the current proto/covey as the published
// baseline, against which later changes are checked.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import protobuf from 'protobufjs';

const protoDirectory = fileURLToPath(new URL('../../proto/', import.meta.url));
const baselineFile = `${protoDirectory}baseline.json`;

/** Parses the proto files of the working tree, or those in the `proto` directory of a checkout. */
export function currentProtos(directory = protoDirectory): protobuf.Root {
  const root = new protobuf.Root();
  root.resolvePath = (_, name) => join(directory, name);
  root.loadSync(['covey/v1/cluster.proto', 'covey/v1/peer.proto'], { keepCase: true });
  root.resolveAll();
  return root;
}

/** Returns the definitions that were published last. */
export function publishedProtos(): protobuf.Root {
  return protobuf.Root.fromJSON(JSON.parse(readFileSync(baselineFile, 'utf8')));
}

if (import.meta.main) writeFileSync(baselineFile, JSON.stringify(currentProtos().toJSON(), null, 2));
