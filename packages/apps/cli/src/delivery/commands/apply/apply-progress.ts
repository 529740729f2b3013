import type { RolloutProgress, TargetEvent, TargetResult } from '@skerry/delivery';
import { visible } from '../../../shared/output/format.ts';
import { withoutLogCommands } from '../../shared/report/markup.ts';
import { gapLines, outcomeLines, takeoverText, tallyText } from '../../shared/rollout/outcome-text.ts';
import { awaitingText, progressLines, stagePosition } from '../../shared/rollout/progress-text.ts';
import type { Invocation } from '../../../shared/invocation/command.ts';
import { outcomeOf, stateText, writtenText } from './result-text.ts';
import type { Terminal } from '../../../shared/base/terminal.ts';

const sizeDefault = { columns: 80, rows: 24 };

const waitingText = 'waiting up to 17 s in case the controller of the open rollout still runs';

/** Prints the events of an apply. Every line begins with the prefix of its target. */
export class ApplyProgress {
  readonly #invocation: Pick<Invocation, 'terminal' | 'output'>;
  /** Null unless standard error is a terminal that can move its cursor. */
  readonly #screen: LiveLines | null;
  /** The live line of each running target, by prefix. */
  readonly #running = new Map<string, string>();
  /** The targets whose gates may be writing to the terminal. A redraw would erase that output, so there are no live lines meanwhile. */
  readonly #gating = new Set<string>();

  constructor(invocation: Pick<Invocation, 'terminal' | 'output'>) {
    const { terminal } = invocation;
    this.#invocation = invocation;
    this.#screen = terminal.errIsTty && terminal.env['TERM'] !== 'dumb' ? new LiveLines(terminal) : null;
  }

  take(event: TargetEvent): void {
    const { terminal, output } = this.#invocation;
    const lasting = lastingTexts(event, { isLive: this.#screen !== null }).map((text) => lineOf(event, text));
    if (this.#screen === null) {
      // JSON and Markdown are documents, which progress must not become a part of.
      for (const line of lasting) terminal[output === 'table' ? 'out' : 'err'](`${line}\n`);
      return;
    }
    if (this.#gating.size > 0 && lasting.length > 0) this.#screen.startRow();
    this.#track(event);
    this.#screen.draw(this.#gating.size > 0 ? [] : [...this.#running.values()], lasting);
  }

  /** Removes the live lines. */
  end(): void {
    this.#running.clear();
    this.#gating.clear();
    this.#screen?.draw([]);
  }

  #track(event: TargetEvent): void {
    const { prefix } = event;
    const step = event.kind === 'progress' ? event.progress.event : event.kind;
    if (step === 'gate') this.#gating.add(prefix);
    if (step === 'passed' || step === 'stage' || step === 'ended') this.#gating.delete(prefix);
    if (step === 'ended') this.#running.delete(prefix);
    else this.#running.set(prefix, lineOf(event, liveText(event)));
  }
}

function lineOf({ prefix }: TargetEvent, text: string): string {
  return withoutLogCommands(visible(`${prefix}: ${text.trimStart()}`));
}

function liveText(event: TargetEvent): string {
  if (event.kind === 'progress') return `${stagePosition(event.progress)}: ${tallyText(event.progress)}`;
  if (event.kind === 'awaiting-instances') return awaitingText(event.headcount);
  return event.kind === 'waiting' ? waitingText : 'applying';
}

function lastingTexts(event: TargetEvent, { isLive }: { readonly isLive: boolean }): string[] {
  switch (event.kind) {
    case 'started':
      return [];
    case 'waiting':
      return isLive ? [] : [waitingText];
    case 'awaiting-instances':
      return isLive ? [] : [awaitingText(event.headcount)];
    case 'resumed':
      return [`resumed the open rollout ${event.id}`];
    case 'aborted-open':
      return [takeoverText(event.summary)];
    case 'gaps':
      return gapLines(event.gaps);
    case 'progress':
      // The live line already shows that a stage has begun.
      return stageTexts(event.progress).slice(isLive && event.progress.event === 'stage' ? 1 : 0);
    case 'ended':
      return endTexts(event.result);
  }
}

/** The lines of other targets come between a stage's start and its end, so the end names the stage again. */
function stageTexts(progress: RolloutProgress): string[] {
  const lines = progressLines(progress);
  if (progress.event !== 'passed') return lines;
  return lines.map(
    (line) => `${stagePosition(progress)} ${progress.selected === 0 ? '' : 'passed: '}${line.trimStart()}`,
  );
}

function endTexts(result: TargetResult): string[] {
  const { state, reason, message } = result;
  if (state === 'unchanged' || state === 'not-started') return [];
  const outcome = outcomeOf(result);
  if (outcome !== null) return [...outcomeLines(outcome), ...(message === null ? [] : [`${state}: ${message}`])];
  const facts = [writtenText(result), message ?? reason].filter((fact) => fact !== null);
  return [stateText(result) + (facts.length === 0 ? '' : `: ${facts.join('; ')}`)];
}

/** Lines at the bottom of a terminal that are redrawn in place. The cursor rests below them. All lines must be free of control characters. */
class LiveLines {
  readonly #terminal: Terminal;
  /** The lines on the screen. None is wide enough to wrap, so each takes one row. */
  #drawn: readonly string[] = [];

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  /** Replaces the live lines, and prints the lasting lines above them. */
  draw(live: readonly string[], lasting: readonly string[] = []): void {
    const { columns, rows } = this.#terminal.errSize ?? sizeDefault;
    // The cursor cannot move up to a row that has scrolled off the screen.
    const room = Math.max(1, rows - 1);
    const shown = live.length <= room ? live : [...live.slice(0, room - 1), `and ${live.length - room + 1} more`];
    const lines = shown.map((line) => cutToWidth(line, columns - 1));
    if (lasting.length === 0 && lines.join('\n') === this.#drawn.join('\n')) return;
    // Erase row by row, because tmux copies the screen to its history when all of it is erased with one command.
    const erase = '\r\u001b[A\u001b[K'.repeat(this.#drawn.length);
    this.#drawn = lines;
    this.#terminal.err(erase + [...lasting, ...lines].map((line) => `${line}\n`).join(''));
  }

  /**
   * Moves the cursor to the start of an empty row, in case another process left it in the middle of a row. A full row
   * of spaces wraps only in that case, so no blank row is added.
   */
  startRow(): void {
    this.#terminal.err(`${' '.repeat((this.#terminal.errSize ?? sizeDefault).columns)}\r`);
  }
}

/** Counts two columns for every character that may be wide, because a line that is cut too early does no harm. */
function cutToWidth(line: string, columns: number): string {
  let [kept, width] = ['', 0];
  for (const character of line) {
    width += character < '\u1100' ? 1 : 2;
    if (width > columns) return `${kept}…`;
    if (width < columns) kept += character;
  }
  return line;
}
