import { errorDetailTypes, type ErrorDetails } from '@skerry/api';
import { list, Refusal, type Field } from './layout.ts';

const detailLayout: Field<readonly [name: string, value: string | number]> = {
  name: 'error detail',
  write: (pair) => pair,
  read: (wire) => {
    if (Array.isArray(wire) && wire.length === 2 && typeof wire[0] === 'string') return wire as [string, string];
    throw new Refusal('BAD_REQUEST', 'expected a name and a value');
  },
};
const pairsLayout = list(detailLayout);

export const errorDetailsLayout: Field<ErrorDetails> = {
  name: 'array of [name, value]',
  write: (details) => pairsLayout.write(Object.entries(details)),
  read: (wire) =>
    Object.fromEntries(
      pairsLayout.read(wire).filter(([name, value]) => typeof value === Reflect.get(errorDetailTypes, name)),
    ),
};
