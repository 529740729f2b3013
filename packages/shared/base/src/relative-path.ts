/**
 * Returns why a path is unsafe, or null. Keys are arbitrary text, and a key with `..` must not write outside the
 * directory.
 */
export function pathProblem(path: string): string | null {
  const parts = path.split('/');
  if (path.includes('\0')) return 'its name contains a NUL character';
  if (parts.some((part) => part === '' || part === '.' || part === '..')) return 'not a valid relative file path';
  return null;
}
