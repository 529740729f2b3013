import { spawnSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import type { GeneratorResult, Order, Report, Run } from '../generator.ts';
import { Tally } from './load.ts';
import { repositoryRoot } from './programs.ts';

/** The raw timings of one window; `go-generator/load.go` describes them. Empty lists are omitted. */
export interface GoTimings {
  readonly latenciesMs?: readonly number[];
  readonly endsMs?: readonly number[];
  readonly latenessMs?: readonly number[];
  readonly failed: number;
  readonly firstError?: string;
  readonly cpuMs: number;
}

export type GoReport =
  | Exclude<Report, { report: 'done' }>
  | { readonly report: 'done'; readonly result: readonly GoTimings[] | null };

/** Builds the Go load generator and returns its path. The first build downloads modules and takes about a minute. */
export function buildGoGenerator(): string {
  const program = join(repositoryRoot, '.cache', 'bench', 'go-generator');
  const { status, error, stderr } = spawnSync('go', ['build', '-buildvcs=false', '-o', program, '.'], {
    cwd: join(repositoryRoot, 'test', 'bench', 'go-generator'),
    encoding: 'utf8',
    timeout: 300_000,
  });
  if (status === 0) return program;
  const isAbsent = (error as NodeJS.ErrnoException | undefined)?.code === 'ENOENT';
  throw new Error(isAbsent ? 'Go is not on PATH' : `go build failed: ${error?.message ?? stderr.trim()}`);
}

/** Converts a report on `order` to the form of the Node generator. */
export function reportOfGo(report: GoReport, order: Order): Report {
  if (report.report !== 'done') return report;
  if (report.result === null || order.order !== 'run') return { report: 'done', result: null };
  return { report: 'done', result: report.result.map((timings, step) => resultOf(timings, order.run, step)) };
}

function resultOf(timings: GoTimings, run: Run, step: number): GeneratorResult {
  const { latenciesMs = [], endsMs = [], latenessMs = [], failed, firstError = null, cpuMs } = timings;
  const tally =
    run.kind === 'closed' ? new Tally(run.measureMs) : new Tally(run.steps[step]?.durationMs ?? 0, run.drainMs);
  for (const [call, latencyMs] of latenciesMs.entries()) {
    const endMs = endsMs[call] as number;
    if (run.kind === 'closed') tally.succeed(latencyMs, endMs);
    else tally.succeedDue(latencyMs, { dueMs: endMs - latencyMs, endMs });
  }
  for (const ms of latenessMs) tally.lateness.record(ms);
  // A Go client can use every core.
  const busy = cpuMs / (tally.windowMs * availableParallelism());
  return { ...tally.result(), failed, firstError, processorMs: cpuMs, busy };
}
