/** The representation of a value in a response: JSON with its version, or the bare value as bytes or text. */
export type Representation = 'json' | 'bytes' | 'text';

const mediaTypes: Readonly<Record<Representation, string>> = {
  json: 'application/json',
  bytes: 'application/octet-stream',
  text: 'text/plain',
};

interface MediaRange {
  readonly type: string;
  readonly weight: number;
}

/**
 * Picks the representation from the `Accept` header (RFC 9110, section 12.5.1). Equal weights are ordered by
 * specificity and then by position, so the defaults of browsers and axios get JSON. JSON is also the fallback if
 * nothing matches. With `isRaw`, JSON is excluded and the fallback is bytes.
 */
export function negotiateRepresentation(accept: string | undefined, isRaw: boolean): Representation {
  const ranges = readRanges(accept ?? '');
  const forms: readonly Representation[] = isRaw ? ['bytes', 'text'] : ['json', 'bytes', 'text'];
  const acceptable = forms
    .map((form) => ({ form, ...preferenceOf(mediaTypes[form], ranges) }))
    .filter(({ weight }) => weight > 0)
    .sort((a, b) => b.weight - a.weight || b.exactness - a.exactness || a.place - b.place);
  return acceptable[0]?.form ?? forms[0] ?? 'json';
}

/** Returns the preference for `type` from the most specific media range that covers it. */
function preferenceOf(
  type: string,
  ranges: readonly MediaRange[],
): { readonly weight: number; readonly exactness: number; readonly place: number } {
  const covering = [type, type.replace(/\/.*/, '/*'), '*/*'];
  for (const [at, range] of covering.entries()) {
    const place = ranges.findIndex((given) => given.type === range);
    const weight = ranges[place]?.weight;
    if (weight !== undefined) return { weight, exactness: covering.length - at, place };
  }
  return { weight: 0, exactness: 0, place: 0 };
}

function readRanges(accept: string): MediaRange[] {
  return accept
    .toLowerCase()
    .split(',')
    .map((range) => {
      const [type = '', ...parameters] = range.split(';').map((part) => part.trim());
      const weight = parameters.find((parameter) => /^q\s*=/.test(parameter))?.replace(/^q\s*=\s*/, '');
      return { type, weight: weight === undefined ? 1 : Number(weight) || 0 };
    })
    .filter(({ type }) => type !== '');
}
