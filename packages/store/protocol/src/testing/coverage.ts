import type { Wire } from '../wire/message-pack.ts';
import type { Shape } from './shapes.ts';

/*
 * Measures how much of the layouts a set of messages covers. A case is a field together with one form of its value: present, nil,
 * an empty list, or one value of an enumeration. For example, `operation:get.r is nil` is a case.
 */

/** A value inside an encoded message. */
export interface Part {
  /** The record and the field, such as `operation:get.key`. The elements of a list have the suffix `[]`. */
  readonly field: string;
  /** The indexes that lead from the message to the value. */
  readonly path: readonly number[];
  readonly shape: Shape;
  readonly wire: Wire;
}

/** Lists an encoded message and all values inside it. */
export function partsOf(shape: Shape, wire: Wire): Part[] {
  const parts: Part[] = [{ field: 'message', path: [], shape, wire }];
  for (const part of parts) parts.push(...childrenOf(part));
  return parts;
}

function childrenOf(part: Part): Part[] {
  const { shape, wire } = part;
  const elements = wire as readonly Wire[];
  const child = (field: string, of: Shape, at: number): Part => {
    return { field, path: [...part.path, at], shape: of, wire: elements[at] ?? null };
  };
  switch (shape.kind) {
    case 'optional':
    case 'nullable':
      return wire === null ? [] : [{ ...part, shape: shape.of }];
    case 'union':
      return [{ ...part, shape: shape.options[shape.select(wire)] as Shape }];
    case 'list':
      return elements.map((_, at) => child(`${part.field}[]`, shape.of, at));
    case 'record':
      return shape.fields.map(([key, of], at) => child(`${shape.name}.${key}`, of, shape.alternative ? at + 1 : at));
    case 'scalar':
    case 'choice':
    case 'details':
      return [];
  }
}

/** The cases that one value covers, without those of the values inside it. */
export function casesIn({ field, shape, wire }: Part): string[] {
  switch (shape.kind) {
    case 'optional':
    case 'nullable':
      return [`${field} is ${wire === null ? 'nil' : 'present'}`];
    case 'list':
      return [`${field} is ${(wire as Wire[]).length === 0 ? 'empty' : 'not empty'}`];
    case 'choice':
      return [`${field} is ${String(wire)}`];
    case 'details':
      return (wire as [string, Wire][]).map(([name]) => `${field} has ${name}`);
    case 'record':
      return [shape.name];
    case 'scalar':
    case 'union':
      return [`${field} is ${shape.name}`];
  }
}

/** All cases that the values of a shape can cover. */
export function casesOf(shape: Shape, field = 'message'): string[] {
  switch (shape.kind) {
    case 'optional':
    case 'nullable':
      return [`${field} is nil`, `${field} is present`, ...casesOf(shape.of, field)];
    case 'list':
      return [`${field} is empty`, `${field} is not empty`, ...casesOf(shape.of, `${field}[]`)];
    case 'choice':
      return shape.wires.map((wire) => `${field} is ${String(wire)}`);
    case 'details':
      return Object.keys(shape.types).map((name) => `${field} has ${name}`);
    case 'record':
      return [shape.name, ...shape.fields.flatMap(([key, of]) => casesOf(of, `${shape.name}.${key}`))];
    case 'scalar':
      return [`${field} is ${shape.name}`];
    case 'union':
      return shape.options.flatMap((option) => casesOf(option, field));
  }
}
