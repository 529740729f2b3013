/** Returns a test of whether a path matches patterns as in `.gitignore`. The path of a directory ends with a slash. */
export async function excluding(patterns: readonly string[]): Promise<(path: string) => boolean> {
  if (patterns.length === 0) return () => false;
  const { default: ignore } = await import('ignore');
  const rules = ignore({ allowRelativePaths: true }).add([...patterns]);
  return (path) => rules.ignores(path);
}
