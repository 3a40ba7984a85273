import { Fragment } from 'preact';

/** A line of quoted program output, or text in backticks. The group makes `split` return both. */
const VERBATIM = /(^ {4}.*$|`[^`\n]+`)/m;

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
