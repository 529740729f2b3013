import type { Operation } from '@skerry/api';
import { textOf } from './history.ts';
import type { Call } from './world.ts';

export function expiring<T extends object>(ms: number, write: T): T {
  return { ...write, expiry: { kind: 'in', ms } };
}

export function expire(key: string, ms: number, consistent = true): Operation {
  return { kind: 'expire', key, expiry: { kind: 'in', ms }, consistent };
}

/** The events of a watch, each as its value or type, `expired` or `deleted`. */
export function watched({ answers }: Call): string[] {
  return answers
    .flatMap((answer) => (answer.kind === 'watch' ? answer.events : []))
    .map((event) => textOf(event) ?? event.view?.type ?? (event.expired === true ? 'expired' : 'deleted'));
}
