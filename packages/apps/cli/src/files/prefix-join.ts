import type { Terminal } from '../base/terminal.ts';
import { visible } from '../output/format.ts';

/** Separators other than a slash are deliberate, as in `app:`, `app.` or `app-`. */
const separatorAtEnd = /[^\p{Letter}\p{Number}\p{Mark}]$/u;

/**
 * Returns a function to call with each name that follows `prefix`. It warns once if no separator lies between the two.
 */
export function joinChecker(prefix: string, terminal: Terminal): (name: string) => void {
  let isSettled = prefix === '' || separatorAtEnd.test(prefix);
  return (name) => {
    if (isSettled || /^[/:]/.test(name)) return;
    isSettled = true;
    const [given, rest] = [visible(prefix), visible(name)];
    terminal.err(
      `Warning: the prefix does not end with a slash, so ${rest} corresponds to the key ${given}${rest}. For ${given}/${rest}, use --prefix ${given}/\n`,
    );
  };
}
