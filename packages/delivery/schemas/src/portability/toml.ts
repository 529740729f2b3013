import { tomlTokens, type TomlToken } from '../parsing/toml-tokens.ts';
import type { Hazard } from './hazard.ts';

function needsToml11(offset: number, subject: string, remedy: string): Hazard {
  return { offset, message: `${subject} needs TOML 1.1, so parsers of TOML 1.0 refuse it; ${remedy}` };
}

/** Yields each use of the syntax that TOML 1.1 added. */
export function* tomlHazards(text: string): Generator<Hazard> {
  let previous: TomlToken | undefined;
  /** For each open inline table, whether one of its newlines has been reported. */
  const isReported: boolean[] = [];
  for (const token of tomlTokens(text)) {
    const { type, source, offset } = token;
    if (type === 'newline') {
      if (!token.isInInlineTable || isReported.at(-1) !== false) continue;
      isReported[isReported.length - 1] = true;
      yield needsToml11(
        offset,
        'a newline or comment in an inline table',
        'write the table on one line, or as a [table]',
      );
      continue;
    }
    if (source === '{') isReported.push(false);
    else if (source === '}') {
      isReported.pop();
      if (previous?.source === ',')
        yield needsToml11(previous.offset, 'a trailing comma in an inline table', 'remove it');
    } else if (type === 'bare' && /^(?:[\d-]{10}[Tt ])?\d\d:\d\d(?!:)/.test(source))
      yield needsToml11(offset, 'a time without seconds', 'add :00');
    else if (source.startsWith('"')) yield* escapeHazards(token);
    previous = token;
  }
}

function* escapeHazards({ source, offset }: TomlToken): Generator<Hazard> {
  for (const { 0: escape, index } of source.matchAll(/\\./gs)) {
    if (escape === '\\e') yield needsToml11(offset + index, 'the escape \\e', 'write \\u001B');
    if (escape === '\\x') yield needsToml11(offset + index, 'the escape \\xHH', 'write \\u00HH');
  }
}
