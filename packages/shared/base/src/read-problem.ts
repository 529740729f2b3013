/** Describes an error of the file system in words, without the path. */
export function readProblem(error: unknown): string {
  const { code, message } = error as Error & { readonly code?: string };
  switch (code) {
    case 'EACCES':
    case 'EPERM':
      return 'unreadable (permission denied)';
    case 'ENOENT':
      return 'no such file or directory';
    case undefined:
      return message;
    default:
      return `unreadable (${code})`;
  }
}
