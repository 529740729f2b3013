/**
 * Returns a script for `sh -c` whose shell waits for the last program, instead of replacing itself with it as bash and BusyBox do.
 * Node.js reports a child's death by a real-time signal as exit code 0, so a failed check would pass. A shell reports it correctly.
 */
export function withWaitingShell(script: string): string {
  return process.platform === 'win32' ? script : `trap : EXIT; ${script}`;
}
