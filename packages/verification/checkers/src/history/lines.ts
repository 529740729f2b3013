/** Yields the non-blank lines of a log with their 1-based line numbers. Accepts LF, CRLF and CR newlines. */
export function* linesOf(text: string): Generator<{ readonly line: string; readonly number: number }> {
  let number = 0;
  for (const raw of text.split(/\r\n|\n|\r/)) {
    number++;
    const line = raw.trim();
    if (line !== '') yield { line, number };
  }
}
