import { Fragment } from 'preact';
import { VERBATIM } from '../../src/lib/output-block.ts';

/** Shows the commands in a message as code. Backticks in a program's output stay as they are. */
export function InlineCode({ text }: { text: string }) {
  return (
    <>
      {text.split(VERBATIM).map((part, index) => (
        <Fragment key={index}>
          {index % 2 === 1 && part.startsWith('`') ? <code>{part.slice(1, -1)}</code> : part}
        </Fragment>
      ))}
    </>
  );
}
