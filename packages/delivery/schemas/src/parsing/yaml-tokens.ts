import { CST, Lexer } from 'yaml';

export interface YamlToken {
  /** `plain` is a scalar without quotes, and `block` is the content after `|` or `>`. */
  readonly type: CST.TokenType | 'plain' | 'block' | null;
  readonly source: string;
  readonly offset: number;
  /** True within `[…]` or `{…}`. */
  readonly isInFlow: boolean;
  /** True if the token is on the line of a key in a block mapping, after its colon. */
  readonly isAfterKey: boolean;
}

/** A carriage return by itself ends a line in YAML, but not for the library. The offsets stay the same. */
export function withNewlines(text: string): string {
  return text.replaceAll(/\r(?!\n)/g, '\n');
}

/** Yields the tokens of any text, in linear time and without building a document. Together, their sources are the text. */
export function* yamlTokens(text: string): Generator<YamlToken> {
  let [offset, flowDepth, isAfterKey] = [0, 0, false];
  let scalarType: 'plain' | 'block' = 'plain';
  let isScalar = false;
  for (const source of new Lexer().lex(text)) {
    const type: YamlToken['type'] = isScalar ? scalarType : CST.tokenType(source);
    // The lexer announces scalars, documents and unclosed brackets with markers that are not in the text.
    isScalar = type === 'scalar';
    if (type === 'flow-error-end') flowDepth = 0;
    if (isScalar || type === 'doc-mode' || type === 'flow-error-end') continue;
    yield { type, source, offset, isInFlow: flowDepth > 0, isAfterKey };
    offset += source.length;
    if (type === 'block-scalar-header') scalarType = 'block';
    else if (type === 'block') scalarType = 'plain';
    else if (type === 'flow-map-start' || type === 'flow-seq-start') flowDepth++;
    else if (type === 'flow-map-end' || type === 'flow-seq-end') flowDepth = Math.max(0, flowDepth - 1);
    else if (type === 'map-value-ind') isAfterKey = flowDepth === 0;
    else if (type === 'newline') isAfterKey = false;
  }
}

export function isQuoted({ type }: YamlToken): boolean {
  return type === 'single-quoted-scalar' || type === 'double-quoted-scalar';
}
