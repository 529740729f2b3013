/** Bytes are written as base64, and a field whose value is undefined is left out. */
export type Json = Scalar | readonly Json[] | { readonly [name: string]: Json | undefined };

type Scalar = null | boolean | number | bigint | string | Uint8Array;

/** The text of a value in pieces, so that a long list never has to be in memory as one string. */
export function* jsonPieces(value: Json, isPretty: boolean): Generator<string> {
  if (isScalar(value)) yield scalarText(value);
  else yield* containerPieces(value, isPretty ? '\n' : '');
  if (isPretty) yield '\n';
}

/** `margin` precedes the closing bracket. It is empty in compact JSON. */
function* containerPieces(container: Exclude<Json, Scalar>, margin: string): Generator<string> {
  const isList = Array.isArray(container);
  const [open, close] = isList ? ['[', ']'] : ['{', '}'];
  const [inner, colon] = margin === '' ? ['', ':'] : [`${margin}    `, ': '];
  let text = open;
  let separator = '';
  const members: Iterable<[string | number, Json | undefined]> = isList
    ? container.entries()
    : Object.entries(container);
  for (const [name, member] of members) {
    if (member === undefined) continue;
    text += separator + inner + (isList ? '' : `"${name}"${colon}`);
    separator = ',';
    if (isScalar(member)) text += scalarText(member);
    if (isScalar(member) && !isList) continue;
    yield text;
    text = '';
    if (!isScalar(member)) yield* containerPieces(member, inner);
  }
  yield text + (separator === '' ? '' : margin) + close;
}

function isScalar(value: Json): value is Scalar {
  return typeof value !== 'object' || value === null || value instanceof Uint8Array;
}

function scalarText(value: Scalar): string {
  if (value instanceof Uint8Array)
    return `"${Buffer.from(value.buffer, value.byteOffset, value.length).toString('base64')}"`;
  if (typeof value !== 'string') return String(value);
  // Go escapes these characters, so that the JSON is harmless inside a web page.
  return JSON.stringify(value).replaceAll(
    /[<>&\u2028\u2029]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
