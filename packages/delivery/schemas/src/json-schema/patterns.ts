/** Without the flag `u`, JavaScript would silently read these as plain letters: `\p{L}`, `\A`, `\z` and the like. */
const foreignEscape = /^\\(?:[^\P{L}bBcdDfknrsStuvwWx]|[ux]\{)/u;
const posixClass = /\[:\^?(?:alnum|alpha|ascii|blank|cntrl|digit|graph|lower|print|punct|space|upper|word|xdigit):\]/;

/**
 * Compiles a pattern with the flag `u`, as JSON Schema recommends. Published patterns such as `[\w-.]` and `\_` are valid only without
 * that flag. Returns null if JavaScript would not understand what the author meant.
 */
export function compilePattern(pattern: string): RegExp | null {
  const escapes = /\\(?:[ux]\{|.)/gs;
  const withoutNeedlessEscapes = pattern.replace(escapes, (escape) =>
    /^\\[ !"#%&',\-:;<=>@_`~]/.test(escape) ? `\\x${escape.charCodeAt(1).toString(16)}` : escape,
  );
  const isForeign = posixClass.test(pattern) || pattern.match(escapes)?.some((escape) => foreignEscape.test(escape));
  return attempt(withoutNeedlessEscapes, 'u') ?? (isForeign === true ? null : attempt(pattern, ''));
}

function attempt(pattern: string, flags: string): RegExp | null {
  try {
    return new RegExp(pattern, flags);
  } catch {
    return null;
  }
}
