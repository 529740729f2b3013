import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Sandbox } from '../../compat/lib/scenario.ts';
import { startAgent, startCli } from '../../support/harness/cli.ts';
import { outputOf, type Program } from '../../support/harness/program.ts';
import { until } from '../../support/harness/until.ts';

/** A flag definition for flagd. All releases have names of one length, so the file's size reveals no change. */
function flagFile(release: string): string {
  return JSON.stringify({
    flags: { release: { state: 'ENABLED', variants: { [release]: release }, defaultVariant: release } },
  });
}

/**
 * An agent without `--reload`, and an application that finds changes by itself. The application gets the path of the
 * flag file, and prints the release that it runs. A release is promoted or aborted only because of that output.
 */
export class WatchedDirectory {
  readonly #sandbox: Sandbox;
  readonly #flags: readonly string[];
  #agent!: Program;
  #application!: Program;

  private constructor(sandbox: Sandbox, endpoint: string) {
    this.#sandbox = sandbox;
    this.#flags = ['--prefix', `${crypto.randomUUID()}/`, '--endpoint', endpoint];
  }

  static async start(sandbox: Sandbox, endpoint: string, application: readonly string[]): Promise<WatchedDirectory> {
    const host = new WatchedDirectory(sandbox, endpoint);
    mkdirSync(join(sandbox.directory, 'git'));
    await until('the cluster to finalize', async () => (await host.#apply('v-0').ended).code === 0);
    await host.#startAgent();
    const file = join(sandbox.directory, 'config', 'flags.json');
    host.#application = sandbox.start(['sh', '-c', 'exec "$@" >> releases', 'sh', ...application, file]);
    await host.#untilRunning('v-0');
    return host;
  }

  /** The releases that the application has run, in order. */
  get releases(): string[] {
    const file = join(this.#sandbox.directory, 'releases');
    const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
    return lines.filter((line, i) => line !== lines[i - 1]);
  }

  async store(release: string): Promise<void> {
    await outputOf(this.#apply(release));
    await this.#untilRunning(release);
  }

  /** The gate holds the promotion back until the application runs the candidate. */
  async promote(release: string): Promise<void> {
    const gate = `for _ in $(seq 300); do grep -qx ${release} releases && exit; sleep 0.1; done; false`;
    await outputOf(this.#apply(release, ['--stages', '100%', '--bake', '100ms', '--gate', gate]));
    await this.#untilRunning(release);
  }

  /** Rolls out a release that fails the health check once the application runs it. */
  async failHealthCheck(): Promise<void> {
    const stored = this.releases.at(-1) ?? '';
    const controller = this.#apply('bad', ['--stages', '100%', '--bake', '30s']);
    expect((await controller.ended).code, controller.describe()).toBe(2);
    expect(controller.stdout + controller.stderr).toContain('health check exited with 1');
    await this.#untilRunning(stored);
    await this.#agent.until('its recovery', () => /: healthy(?![^]*: (baking|unhealthy))/.test(this.#agent.stdout));
  }

  /** Kills the agent while the application runs a candidate, and starts another. */
  async restartOnCandidate(release: string): Promise<void> {
    const stored = this.releases.at(-1) ?? '';
    this.#apply(release, ['--stages', '100%', '--bake', '10m']);
    await this.#untilRunning(release);
    await this.#agent.kill();
    await this.#startAgent();
    await this.#untilRunning(stored);
  }

  async #startAgent(): Promise<void> {
    // The check passes as soon as the files have returned, so that the next rollout finds a healthy instance.
    const check = 'test "$(tail -n 1 releases)" != bad || ! grep -q bad config/flags.json';
    const health = ['--health', check, '--health-interval', '100ms', '--health-timeout', '30s'];
    this.#agent = this.#start(startAgent, ['--dir', 'config', '--layout', 'volume', ...health]);
    await this.#agent.prints(': healthy');
  }

  #apply(release: string, flags: readonly string[] = []): Program {
    writeFileSync(join(this.#sandbox.directory, 'git', 'flags.json'), flagFile(release));
    return this.#start(startCli, ['apply', 'git', '-m', release, ...flags]);
  }

  #start(start: typeof startCli, words: readonly string[]): Program {
    return this.#sandbox.adopt(start([...words, ...this.#flags], { cwd: this.#sandbox.directory, input: '' }));
  }

  async #untilRunning(release: string): Promise<void> {
    await this.#application.until(`the release ${release}`, () => this.releases.at(-1) === release, 30_000);
  }
}

/** Takes the application through plain changes, a promotion, and both kinds of return from a candidate. */
export async function expectToFollowEverySwitch(host: WatchedDirectory): Promise<void> {
  for (const release of ['v-1', 'v-2', 'v-1']) await host.store(release);
  await host.failHealthCheck();
  await host.promote('v-3');
  await host.failHealthCheck();
  await host.restartOnCandidate('v-4');
  expect(host.releases).toEqual(['v-0', 'v-1', 'v-2', 'v-1', 'bad', 'v-1', 'v-3', 'bad', 'v-3', 'v-4', 'v-3']);
}
