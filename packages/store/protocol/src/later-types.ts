import { earlierView, type Answer, type ValueView } from '@skerry/api';
import type { CancelMessage, ServerMessage } from './messages.ts';

/**
 * A client sends this message to announce that it supports bounded counters. Maps have the feature `maps`. It cancels a reserved request ID, which
 * older nodes ignore. A client that does not send it is assumed to know only the original types of this protocol
 * version.
 */
export const knowsLaterTypes: CancelMessage = { kind: 'cancel', requestId: 0xffff_ffff };

/**
 * Converts a message for a client that has not sent {@link knowsLaterTypes}, by replacing values that it cannot read.
 */
export function forEarlierClient(message: ServerMessage): ServerMessage {
  if (message.kind !== 'answer') return message;
  const answer = withKnownViews(message.answer);
  return answer === message.answer ? message : { ...message, answer };
}

function withKnownViews(answer: Answer): Answer {
  switch (answer.kind) {
    case 'key':
      return withKnownView(answer);
    case 'list':
      return answer.entries.some(isLater) ? { ...answer, entries: answer.entries.map(withKnownView) } : answer;
    case 'watch':
      return answer.events.some(isLater) ? { ...answer, events: answer.events.map(withKnownView) } : answer;
    case 'conflicts':
      return {
        ...answer,
        entries: answer.entries.map((entry) => ({
          ...entry,
          loser: entry.loser && earlierView(entry.loser),
          winner: entry.winner && earlierView(entry.winner),
        })),
      };
    case 'error':
      // These clients do not know RATE_LIMITED, but they do know that OVERLOADED is temporary.
      return answer.code === 'RATE_LIMITED' ? { ...answer, code: 'OVERLOADED' } : answer;
    default:
      return answer;
  }
}

interface Shows {
  readonly view?: ValueView;
}

function isLater({ view }: Shows): boolean {
  return view !== undefined && earlierView(view) !== view;
}

function withKnownView<T extends Shows>(shows: T): T {
  return isLater(shows) ? { ...shows, view: earlierView(shows.view as ValueView) } : shows;
}
