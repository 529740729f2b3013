import Negotiator from 'negotiator';

/** The representation of a value in a response: JSON with its version, or the bare value as bytes or text. */
export type Representation = 'json' | 'bytes' | 'text';

const mediaTypes: Readonly<Record<Representation, string>> = {
  json: 'application/json',
  bytes: 'application/octet-stream',
  text: 'text/plain',
};

/**
 * Picks the representation from the `Accept` header (RFC 9110, section 12.5.1). Equal weights are ordered by
 * specificity and then by position, so the defaults of browsers and axios get JSON. JSON is also the fallback if
 * nothing matches. With `isRaw`, JSON is excluded and the fallback is bytes.
 */
export function negotiateRepresentation(accept: string | undefined, isRaw: boolean): Representation {
  const forms: readonly Representation[] = isRaw ? ['bytes', 'text'] : ['json', 'bytes', 'text'];
  // A parameter other than the weight, as in `text/plain; charset=utf-8`, would keep its range from matching.
  const headers = { accept: accept?.replaceAll(/;(?!\s*q=)[^;,]*/gi, '') };
  const best = new Negotiator({ headers }).mediaType(forms.map((form) => mediaTypes[form]));
  return forms.find((form) => mediaTypes[form] === best) ?? (isRaw ? 'bytes' : 'json');
}
