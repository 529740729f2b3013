// Declares the tests that become the rows of the table that `npm run compat` prints.
import { expect, test, type TestContext } from 'vitest';
import { compatProgram, isInstalled } from '../../../infra/lib/compat-programs.mjs';
import type { CompatMeta } from '../../../infra/lib/compat-table.mjs';
import { outputOf, Program, type ProgramOptions } from '../../support/harness/program.ts';
import { createTestDirectory, removeTestDirectory } from '../../support/directories.mjs';
import { startConsul, startEtcd, type Protocol } from './servers.ts';
import { Skerry, type SkerryOptions } from './skerry.ts';

declare module 'vitest' {
  interface TaskMeta {
    compat?: CompatMeta;
  }
}

export interface Row {
  readonly client: string;
  /** Completes a sentence that starts with the client's name. */
  readonly scenario: string;
  /** Names from `infra/lib/compat-programs.mjs`. The test is skipped if one is missing. */
  readonly needs: readonly string[];
  /** The default is the version of the first program in `needs`. */
  readonly version?: string;
  readonly timeoutMs?: number;
}

/** The resources of one test. They are released when the test ends, in reverse order. */
export class Sandbox {
  readonly directory: string = createTestDirectory('compat');
  readonly #context: TestContext;

  constructor(context: TestContext) {
    this.#context = context;
    this.defer(() => removeTestDirectory(this.directory));
  }

  defer(release: () => void | Promise<void>): void {
    this.#context.onTestFinished(release);
  }

  /** Stops a server when the test ends. */
  async own<T extends { stop(): Promise<void> }>(starting: Promise<T>): Promise<T> {
    const server = await starting;
    this.defer(() => server.stop());
    return server;
  }

  skerry(options?: SkerryOptions): Promise<Skerry> {
    return this.own(Skerry.start(options));
  }

  /** Starts a program in {@link directory}. */
  start(command: readonly string[], options: ProgramOptions = {}): Program {
    return this.adopt(new Program(command, { cwd: this.directory, ...options }));
  }

  /** Kills a program when the test ends. */
  adopt(program: Program): Program {
    this.defer(async () => {
      const hasTimedOut = program.isRunning && this.#context.signal.aborted;
      await program.kill();
      if (hasTimedOut) throw new Error(`this program was still running when the test timed out\n${program.describe()}`);
    });
    return program;
  }

  /** Resolves to the standard output of a program, and rejects unless it exits with 0. */
  run(command: readonly string[], options: ProgramOptions = {}): Promise<string> {
    return outputOf(this.start(command, options));
  }

  /** Adds a short text, such as a measurement, to the test's result in the table. */
  report(detail: string): void {
    const { compat } = this.#context.task.meta;
    if (compat !== undefined) compat.detail = detail;
  }
}

/** Declares one test, which starts its own servers. */
export function compatTest(row: Row, server: CompatMeta['server'], body: (sandbox: Sandbox) => Promise<void>): void {
  const { client, scenario, needs, timeoutMs } = row;
  const programs = needs.map(compatProgram);
  if (needs.length > 0 && expect.getState().testPath?.endsWith('.system.test.ts') === true)
    throw new Error(`CI does not install ${needs.join(', ')}; move this test to a *.release.test.ts file`);
  const missing = programs.filter((program) => !isInstalled(program)).map(({ name }) => name);
  const version = row.version ?? programs[0]?.version ?? '';
  const suffix = { real: ' on the real server', skerry: ' on Skerry', both: '' }[server];
  const reason = missing.length === 0 ? '' : ` (skipped without ${missing.join(', ')})`;
  const options = {
    skip: missing.length > 0,
    meta: { compat: { client, version, scenario, server, needs } },
    ...(timeoutMs === undefined ? {} : { timeout: timeoutMs }),
  };
  test(`${client} ${scenario}${suffix}${reason}`, options, (context) => body(new Sandbox(context)));
}

export interface Target {
  /** `host:port` of the first node. */
  readonly endpoint: string;
  readonly endpoints: readonly string[];
}

type TargetTest = (sandbox: Sandbox, target: Target) => Promise<void>;

export const targetOf = (endpoints: readonly string[]): Target => ({ endpoint: endpoints[0] ?? '', endpoints });

/** Declares a test against a new real server. */
export function onRealServer(protocol: Protocol, row: Row, body: TargetTest): void {
  compatTest({ ...row, needs: [...new Set([...row.needs, protocol])] }, 'real', async (sandbox) => {
    const server = await sandbox.own(protocol === 'etcd' ? startEtcd() : startConsul());
    await body(sandbox, targetOf(server.endpoints));
  });
}

/** Declares a test against a new Skerry region of three nodes. */
function onSkerry(protocol: Protocol, row: Row, body: TargetTest): void {
  compatTest(row, 'skerry', async (sandbox) => {
    const skerry = await sandbox.skerry({ protocols: [protocol] });
    await body(sandbox, targetOf(skerry.endpoints(protocol)));
  });
}

/** Declares two tests with one body: against the real server, and against Skerry. */
export function onBothServers(protocol: Protocol, row: Row, body: TargetTest): void {
  onRealServer(protocol, row, body);
  onSkerry(protocol, row, body);
}
