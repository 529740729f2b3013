export interface TomlToken {
  /** `bare` is a value without quotes: a number, a boolean, a date or a time. A `string` may also be a key. */
  readonly type: 'string' | 'bare' | 'newline' | 'punctuation';
  readonly source: string;
  readonly offset: number;
  /** True if the innermost open bracket is that of an inline table. */
  readonly isInInlineTable: boolean;
}

/**
 * Yields the tokens of a TOML text, except comments and bare keys. The library reports neither positions nor spellings. For invalid
 * TOML, the tokens are a guess.
 */
export function* tomlTokens(text: string): Generator<TomlToken> {
  const open: string[] = [];
  const [comment, bare] = [/[^\n]*/y, /[^,\]}#\n]*/y];
  let expectsValue = false;
  for (let offset = 0, end = 1; offset < text.length; offset = end++) {
    const character = text.charAt(offset);
    const isInInlineTable = open.at(-1) === '{';
    let type: TomlToken['type'] | null = null;
    if (character === '#') end = endOfMatch(comment, text, offset);
    else if (character === '\n') type = 'newline';
    else if (character === '"' || character === "'") {
      [type, end, expectsValue] = ['string', endOfString(text, offset), false];
    } else if ('=,[]{}'.includes(character)) {
      type = 'punctuation';
      // The brackets of a table's header contain keys.
      if (expectsValue && (character === '[' || character === '{')) open.push(character);
      if (character === ']' || character === '}') open.pop();
      expectsValue = character === '=' || (open.at(-1) === '[' && (character === '[' || character === ','));
    } else if (expectsValue && character > ' ') {
      [type, end, expectsValue] = ['bare', endOfMatch(bare, text, offset), false];
    }
    if (type !== null) yield { type, source: text.slice(offset, end).trimEnd(), offset, isInInlineTable };
  }
}

function endOfMatch(pattern: RegExp, text: string, start: number): number {
  pattern.lastIndex = start;
  pattern.test(text);
  return pattern.lastIndex;
}

function endOfString(text: string, start: number): number {
  const quote = text.charAt(start);
  const delimiter = text.startsWith(quote.repeat(3), start) ? quote.repeat(3) : quote;
  let at = start + delimiter.length;
  while (at < text.length && !text.startsWith(delimiter, at)) at += quote === '"' && text[at] === '\\' ? 2 : 1;
  at += delimiter.length;
  // The content of a multi-line string may end with quotes.
  if (delimiter !== quote) while (text[at] === quote) at++;
  return at;
}
