import { readFileSync } from 'node:fs';

/** The hard limit, to which Node raises its own. It is 0 if the system does not report it. */
export function openFilesMax(): number {
  try {
    return Number(/^Max open files\s+\d+\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1] ?? 0);
  } catch {
    return 0;
  }
}
