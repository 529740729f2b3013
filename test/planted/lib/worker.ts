import { fork, type ChildProcess, type ForkOptions, type Serializable } from 'node:child_process';

/** A worker that does not respond in this time is stopped. That is never a catch, because a busy machine can cause it. */
const responseMsMax = 300_000;

/** A process that serves one request at a time. The first request starts it, and so does the first after it has exited. */
export class Worker<Request extends Serializable, Response> {
  readonly #script: URL;
  readonly #options: ForkOptions;
  #child: ChildProcess | null = null;
  /** The end of the process's error output. */
  #errors = '';

  constructor(script: URL, options: ForkOptions) {
    this.#script = script;
    this.#options = options;
  }

  /** Rejects if the process exits or hangs. */
  request(request: Request): Promise<Response> {
    const child = (this.#child ??= this.#start());
    return new Promise((resolve, reject) => {
      const fail = (problem: string): void => {
        clearTimeout(timer);
        this.stop();
        reject(new Error(problem));
      };
      const timer = setTimeout(() => fail(`the run did not finish within ${responseMsMax} ms`), responseMsMax);
      const onClose = (code: number | null): void => fail(`the worker exited with code ${code}:\n${this.#errors}`);
      child.once('close', onClose);
      child.once('message', (response) => {
        clearTimeout(timer);
        child.off('close', onClose);
        resolve(response as Response);
      });
      child.send(request);
    });
  }

  stop(): void {
    this.#child?.removeAllListeners('close').kill('SIGKILL');
    this.#child = null;
  }

  #start(): ChildProcess {
    const child = fork(this.#script, { execArgv: [], ...this.#options, stdio: ['ignore', 'ignore', 'pipe', 'ipc'] });
    this.#errors = '';
    const note = (text: Buffer | Error): void => void (this.#errors = `${this.#errors}${String(text)}`.slice(-2_000));
    child.stderr?.on('data', note);
    child.on('error', note);
    child.on('close', () => (this.#child = null));
    return child;
  }
}
