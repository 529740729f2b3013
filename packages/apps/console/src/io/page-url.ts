/** Resolves a path against the page's address, which may be below a proxy's path. */
export function pageUrl(path: string): URL {
  return new URL(path, location.href.replace(/[?#].*$/s, ''));
}
