import { hashText } from '@skerry/base';
import { illegal, outputOf, type Effect, type Model, type Operation, type Step } from '../model.ts';
import { compareVersions, type Version } from '../version.ts';
import { isDroppable, timed, type TimedEffect } from './effects.ts';
import { registerEffect, registerStep, show, type RegisterInput } from './register.ts';

/** The key-value calls of Skerry, and `append`, which the histories of the porcupine project use. */
export type KeyValueInput =
  | { readonly op: 'get'; readonly key: string }
  | { readonly op: 'set'; readonly key: string; readonly value: string }
  | { readonly op: 'swap'; readonly key: string; readonly oldValue: string | null; readonly newValue: string | null }
  | { readonly op: 'delete'; readonly key: string }
  | { readonly op: 'append'; readonly key: string; readonly value: string };

/** `version` is the version in the response. Omit it if the response had none. */
export type KeyValueOutput =
  | {
      readonly outcome: 'read';
      readonly value: string | null;
      readonly version?: Version | undefined;
      /** The response reported that it may be older than data that the session has already seen (I13). */
      readonly behind?: boolean | undefined;
    }
  | { readonly outcome: 'applied'; readonly version?: Version | undefined }
  | {
      readonly outcome: 'refused';
      readonly current?: string | null | undefined;
      readonly version?: Version | undefined;
    };

/** The state of one key. */
export interface KeyValueState {
  readonly value: string | null;
  /** The version of the value, once a response has reported it. */
  readonly version: Version | undefined;
  /** The last known version before the current value. The current value's version must be higher. */
  readonly above: Version | undefined;
}

/**
 * A model with one register per key. `initial` is the value of an unwritten key: null, or '' in porcupine's histories.
 */
export function keyValueModel(options: { readonly initial: string | null } = { initial: null }): KeyValueModel {
  const { initial } = options;
  return {
    name: 'key-value',
    init: () => ({ value: initial, version: undefined, above: undefined }),
    step: keyValueStep,
    partition: (input) => input.key,
    equal: (a, b) => a.value === b.value && a.version === b.version && a.above === b.above,
    hash: (state) => hashOf(state.value) ^ Math.imul(hashOf(state.version), 31) ^ Math.imul(hashOf(state.above), 17),
    readOnly: (_input, output) => output.outcome !== 'applied',
    // A step with a version leaves the key at that version, and the key's version never decreases.
    versionOf: (output) => output.version,
    effect: keyValueEffect,
    describe: describeKeyValue,
    droppable: (operation, rest) => isDroppable(effectOf(operation), rest.map(effectOf)),
  };
}

export type KeyValueModel = Model<KeyValueState, KeyValueInput, KeyValueOutput>;

function keyValueStep(state: KeyValueState, input: KeyValueInput, output: KeyValueOutput | null): Step<KeyValueState> {
  if (input.op === 'append') {
    if (output !== null && output.outcome !== 'applied') return illegal;
    return written(state, (state.value ?? '') + input.value, output?.version);
  }
  const step = registerStep(state.value, registerInput(input), output);
  if (!step.ok) return illegal;
  const writes = input.op === 'set' || input.op === 'delete' || (input.op === 'swap' && state.value === input.oldValue);
  return writes ? written(state, step.state, output?.version) : seen(state, output?.version);
}

/** Applies a write, whose version must be higher than all earlier versions. */
function written(state: KeyValueState, value: string | null, version: Version | undefined): Step<KeyValueState> {
  const above = state.version ?? state.above;
  return isAbove(version, above) ? { ok: true, state: { value, version, above } } : illegal;
}

/** Applies a read. If the value's write had no response, the read is the first operation to reveal its version. */
function seen(state: KeyValueState, version: Version | undefined): Step<KeyValueState> {
  if (version === undefined || version === state.version) return { ok: true, state };
  if (state.version !== undefined || !isAbove(version, state.above)) return illegal;
  return { ok: true, state: { ...state, version } };
}

/** False only if both versions are known and the first is not the later one. */
function isAbove(version: Version | undefined, above: Version | undefined): boolean {
  return version === undefined || above === undefined || compareVersions(version, above) > 0;
}

function registerInput(input: Exclude<KeyValueInput, { op: 'append' }>): RegisterInput {
  switch (input.op) {
    case 'get':
      return { op: 'read' };
    case 'set':
      return { op: 'write', value: input.value };
    case 'delete':
      return { op: 'write', value: null };
    case 'swap':
      return { op: 'cas', oldValue: input.oldValue, newValue: input.newValue };
  }
}

function effectOf(operation: Operation<KeyValueInput, KeyValueOutput>): TimedEffect {
  return timed(operation, keyValueEffect(operation.input, outputOf(operation)));
}

function keyValueEffect(input: KeyValueInput, output: KeyValueOutput | null): Effect {
  if (input.op === 'append') return { observes: 'any', leaves: 'any' };
  return registerEffect(registerInput(input), output);
}

/** Formats an operation for display, for example `get("a") -> "1" @7`. */
export function describeKeyValue(input: KeyValueInput, output: KeyValueOutput | null): string {
  const call = describeInput(input);
  if (output === null) return `${call} -> ?`;
  const version = output.version === undefined ? '' : ` @${output.version}`;
  switch (output.outcome) {
    case 'read':
      return `${call} -> ${show(output.value)}${version}${output.behind === true ? ' (behind)' : ''}`;
    case 'applied':
      return `${call} -> applied${version}`;
    case 'refused':
      return `${call} -> refused${output.current === undefined ? '' : `, was ${show(output.current)}`}${version}`;
  }
}

function describeInput(input: KeyValueInput): string {
  const key = show(input.key);
  switch (input.op) {
    case 'get':
    case 'delete':
      return `${input.op}(${key})`;
    case 'set':
    case 'append':
      return `${input.op}(${key}, ${show(input.value)})`;
    case 'swap':
      return `swap(${key}, ${show(input.oldValue)} to ${show(input.newValue)})`;
  }
}

function hashOf(text: string | null | undefined): number {
  return text === null || text === undefined ? 0 : hashText(text);
}
