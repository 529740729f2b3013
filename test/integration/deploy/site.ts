// Runs the manual's commands against real nodes and NATS servers. The manual's machine 10.0.R.N is 127.0.R.N here.
import { readFileSync } from 'node:fs';
import { killedAtEnd } from '../../support/harness/cleanup.ts';
import { startNodeProgram } from '../../support/harness/node.ts';
import { Program } from '../../support/harness/program.ts';
import { removeTestDirectory } from '../../support/directories.mjs';
import { freeBasePort } from '../../support/ports.ts';
import { Operator } from './operator.ts';

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

const prompt = '<ready>\n';

export function countCommands(commands: string): number {
  return commands
    .replaceAll('\\\n', '')
    .trim()
    .split(/\n|;|&&/).length;
}

/** An operator's shell, and a stand-in for systemd that starts, stops and reloads the services that `install.sh` asks for. */
export class Site {
  readonly operator: Operator = new Operator();
  readonly #shell = this.operator.shell();
  readonly #basePort: number;
  readonly #omitted: RegExp;
  /** The service of each machine, and how many of its calls of `systemctl` have been carried out. */
  readonly #machines = new Map<string, { readonly program: Program; callsDone: number }>();

  private constructor(basePort: number, omitted: RegExp) {
    this.#basePort = basePort;
    this.#omitted = omitted;
  }

  /** `omitted` matches the addresses to leave out of the manual's commands. */
  static async create(omitted: RegExp = /$^/g): Promise<Site> {
    return new Site(await freeBasePort(), omitted);
  }

  get programs(): Program[] {
    return Array.from(this.#machines.values(), ({ program }) => program);
  }

  /** The client port of the machine that the manual calls `address`. */
  endpointOf(address: string): Endpoint {
    const [, , region = 0, machine = 0] = address.split('.').map(Number);
    // The reserved ports have room for four regions, and the manual has no region 0.
    return { host: `127.0.${region}.${machine}`, port: this.#basePort + 100 * (region % 4) + 10 * machine };
  }

  /** Types commands into the shell, and resolves to their standard output. Services start after the last command. */
  readonly type = async (commands: string): Promise<string> => {
    const shell = this.#shell;
    const start = shell.stdout.length;
    const onLoopback = commands
      .replaceAll(this.#omitted, '')
      .replaceAll(/(10\.0\.\d\.\d)(?::711(\d))?/g, (_, address: string, offset = '0') => {
        const { host, port } = this.endpointOf(address);
        return `${host}:${port + Number(offset)}`;
      });
    shell.child.stdin?.write(`${onLoopback}\nprintf '${prompt}'\n`);
    await shell
      .until('the next prompt', () => shell.stdout.slice(start).endsWith(prompt), 150_000)
      .catch((error: Error) => {
        // The shell only sees that a server is missing. Its log has the reason.
        throw new Error([error.message, ...this.programs.map((program) => program.describe())].join('\n'));
      });
    for (const host of this.operator.hosts) await this.#runSystemd(host);
    return shell.stdout.slice(start, -prompt.length);
  };

  /** Kills a machine's service. It starts again after the next command. */
  async kill(address: string): Promise<void> {
    const { host } = this.endpointOf(address);
    await this.#machines.get(host)?.program.kill();
    this.#machines.delete(host);
  }

  /** Kills a machine's service, and deletes all its files. */
  async destroy(address: string): Promise<void> {
    await this.kill(address);
    removeTestDirectory(this.operator.pathOn(this.endpointOf(address).host, '/'));
  }

  async #runSystemd(host: string): Promise<void> {
    const calls = this.operator.callsOn(host, 'systemctl');
    const running = this.#machines.get(host);
    if (running !== undefined && calls.slice(running.callsDone).some((call) => call.startsWith('stop '))) {
      running.program.signal('SIGINT');
      await running.program.ended;
      this.#machines.delete(host);
    }
    const machine = this.#machines.get(host);
    if (machine === undefined) {
      const [unit] = calls.flatMap((call) => /^(?:start|reload-or-restart) (.*)/.exec(call)?.[1] ?? []);
      if (unit === undefined) return;
      this.#machines.set(host, { program: killedAtEnd(this.#start(host, unit)), callsDone: calls.length });
      return;
    }
    if (calls.slice(machine.callsDone).some((call) => call.startsWith('reload-or-restart ')))
      machine.program.signal('SIGHUP');
    machine.callsDone = calls.length;
  }

  /** Uses the command, the directory and the variable of the unit. */
  #start(host: string, name: string): Program {
    const onMachine = (word: string): string => (word.startsWith('/') ? this.operator.pathOn(host, word) : word);
    const unit = readFileSync(onMachine(`/etc/systemd/system/${name}`), 'utf8');
    const valueOf = (key: string): string => new RegExp(`^${key}=(.*)$`, 'm').exec(unit)?.[1] ?? '';
    const [, program, ...words] = valueOf('ExecStart').split(' ').map(onMachine);
    const cwd = onMachine(valueOf('WorkingDirectory'));
    if (program === 'skerry') return startNodeProgram(words.slice(1), { cwd });
    const [variable = '', value = ''] = valueOf('Environment').split('=');
    return new Program([onMachine(`/usr/local/bin/${program}`), ...words], {
      cwd,
      env: { [variable]: onMachine(value) },
    });
  }
}
