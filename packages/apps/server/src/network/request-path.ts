/**
 * Strips the scheme and host from a request target in absolute form, as sent to a proxy: `GET http://host:port/path`.
 */
export function originForm(url: string): string {
  const rest = url.replace(/^https?:\/\/[^/?#]*/i, '');
  return rest === url || rest.startsWith('/') ? rest : `/${rest}`;
}

export function pathOf(url: string): string {
  return url.split('?', 1)[0] ?? '';
}
