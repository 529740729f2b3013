import { spawn } from 'node:child_process';

export interface ChildEnd {
  /** null: it was silent for too long and was ended. */
  readonly code: number | null;
  readonly output: string;
}

export interface ChildOptions {
  readonly cwd: string;
  /** It is taken for hung when it prints nothing for so long. */
  readonly silenceMsMax: number;
}

/** Runs Node with `args` until it ends, or hangs. */
export function runChild(args: readonly string[], { cwd, silenceMsMax }: ChildOptions): Promise<ChildEnd> {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, args, {
      cwd,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    let output = '';
    let hung = false;
    const end = (): void => {
      hung = true;
      child.kill('SIGKILL');
    };
    let timer = setTimeout(end, silenceMsMax);
    const heard = (data: Buffer): void => {
      clearTimeout(timer);
      timer = setTimeout(end, silenceMsMax);
      output += data.toString('utf8');
    };
    child.stdout.on('data', heard);
    child.stderr.on('data', heard);
    child.on('error', reject);
    child.on('close', (code) => {
      clearTimeout(timer);
      resolve({ code: hung ? null : (code ?? 128), output });
    });
  });
}
