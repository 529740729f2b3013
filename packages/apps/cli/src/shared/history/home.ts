import type { Invocation } from '../invocation/command.ts';

/**
 * History calls never fail over, so without this message a command would wait silently for a home region that is down.
 */
export function reportIfHomeIsDown({ db, terminal }: Invocation): void {
  const [home, connected] = [db.home, db.connection?.region ?? null];
  if (connected === null || connected === home) return;
  terminal.err(
    `waiting: ${home} is unreachable, and each region has its own history; to use another, add --home ${connected}\n`,
  );
}
