import { compatProgram, executableOf } from '../../../infra/lib/compat-programs.mjs';

/** The executable of a program that `infra/lib/compat-programs.mjs` lists. */
export function programPath(name: string): string {
  return executableOf(compatProgram(name));
}
