// Writes a tar archive to a stream of Node.js. The streams of `tar-stream` have a different interface.
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { pack } from 'tar-stream';

/** A file of an archive. Its promises stay pending if the archive is no longer read. */
export interface TarFile {
  write(chunk: Buffer): Promise<void>;
  end(): Promise<void>;
}

export interface TarWriter {
  stream: Readable;
  addFile(name: string, content: Buffer): void;
  /** Starts a file, which must receive exactly `size` bytes. */
  openFile(name: string, size: number): TarFile;
  finish(): void;
}

export function createTarWriter(): TarWriter {
  const archive = pack();
  const stream = new Readable({ read: () => archive.resume() });
  const fail = (error: Error) => stream.destroy(error);
  archive.on('data', (chunk) => stream.push(chunk) || archive.pause());
  archive.on('end', () => stream.push(null));
  archive.on('error', fail);

  return {
    stream,
    addFile: (name, content) => void archive.entry({ name }, content).on('error', fail),
    openFile(name, size) {
      const entry = archive.entry({ name, size }).on('error', fail);
      return {
        async write(chunk) {
          if (!entry.write(chunk)) await once(entry, 'drain');
        },
        async end() {
          await once(entry.end(undefined), 'finish');
        },
      };
    },
    finish: () => archive.finalize(),
  };
}
