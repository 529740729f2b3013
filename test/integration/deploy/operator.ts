// An operator's shell, and the machines that it deploys to. Each machine is a directory, which `DESTDIR` makes its root.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { shellWord } from '@skerry/base';
import { killedAtEnd, temporaryDirectory } from '../../support/harness/cleanup.ts';
import { writeSkerryScript } from '../../support/harness/cli.ts';
import { Program } from '../../support/harness/program.ts';

/** The name of the archive in the manual. */
export const archive = 'skerry-0.9.0-linux-x64.tar.gz';

const recordCall = 'echo "${0##*/} $*" >> "$DESTDIR/calls"';

/** Stand-ins for the programs that would reach another machine, or change this one. The SSH user is not root. */
const standIns = {
  ssh: `export DESTDIR="$HOME/machines/\${2#*@}"
    [ ! -e "$DESTDIR/down" ] || { echo "ssh: connection refused" >&2; exit 255; }
    mkdir -p "$DESTDIR/usr/local"
    echo "ssh $2" >> "$DESTDIR/calls"
    exec sh -c "$3"`,
  sudo: 'shift; USER_ID=0 exec "$@"',
  id: 'if [ "$1" = -u ]; then echo "${USER_ID:-1000}"; else grep -qs "^useradd .* $1$" "$DESTDIR/calls"; fi',
  useradd: recordCall,
  chown: recordCall,
  // A service that crashes has another process each time.
  systemctl: `if [ "$2" = is-enabled ]; then test -e "$DESTDIR/enabled/$3"
    elif [ "$1" = show ]; then if [ -e "$DESTDIR/crashes" ]; then echo $$; else echo 1; fi
    else ${recordCall}; fi`,
  // install.sh watches each service for two seconds, but these services start only after the script.
  sleep: '[ "$1" = 2 ] || exec /bin/sleep "$@"',
};

export class Operator {
  readonly directory: string = temporaryDirectory();
  readonly #programs = join(this.directory, 'programs');

  constructor() {
    // The real archive takes too long to build, so this one has only a command that runs this build.
    const bin = join(this.directory, 'skerry', 'bin');
    for (const directory of [bin, this.#programs]) {
      mkdirSync(directory, { recursive: true });
      writeSkerryScript(directory);
    }
    execFileSync('tar', ['-czf', archive, 'skerry/bin/skerry'], { cwd: this.directory });
    for (const [name, script] of Object.entries(standIns))
      writeFileSync(join(this.#programs, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  }

  /** Starts a shell that ends at its first failure. Without a script, it reads commands from its standard input. */
  shell(script?: string): Program {
    // DESTDIR keeps a script that runs without `ssh` inside the test's directory too.
    const env = { PATH: `${this.#programs}:${process.env['PATH']}`, DESTDIR: this.pathOn('operator', '/') };
    const command = ['sh', '-e', ...(script === undefined ? [] : ['-c', script])];
    return killedAtEnd(new Program(command, { cwd: this.directory, env }));
  }

  pathOn(host: string, path: string): string {
    return join(this.directory, 'machines', host, path);
  }

  /** The machines that exist. */
  get hosts(): string[] {
    const machines = join(this.directory, 'machines');
    return existsSync(machines) ? readdirSync(machines) : [];
  }

  /** Gives a machine a nats-server that runs `command`. */
  installNats(host: string, command: string): void {
    mkdirSync(this.pathOn(host, '/usr/local/bin'), { recursive: true });
    // On the machine's own PATH, the command nats-server would be this script again.
    const script = `#!/bin/sh\nPATH=${shellWord(process.env['PATH'] ?? '')}\nexec ${command} "$@"\n`;
    writeFileSync(this.pathOn(host, '/usr/local/bin/nats-server'), script, { mode: 0o755 });
  }

  /** The calls of one stand-in on a machine, without its name. */
  callsOn(host: string, program: keyof typeof standIns): string[] {
    const file = this.pathOn(host, 'calls');
    const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [];
    return lines.filter((line) => line.startsWith(`${program} `)).map((line) => line.slice(program.length + 1));
  }
}
