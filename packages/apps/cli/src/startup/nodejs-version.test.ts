import { expect, test } from 'vitest';
import { nodejsRefusal } from './nodejs-version.ts';

test.each(['18.20.8', '20.15.1', '21.7.3', '22.0.0', '22.2.0', '22.7.0'])(
  'Node.js %s is refused by name',
  (version) => {
    expect(nodejsRefusal(version)).toContain(`Node.js ${version} `);
  },
);

test.each(['20.16.0', '20.19.0', '22.3.0', '22.8.0', '23.0.0', '24.7.0'])('Node.js %s is accepted', (version) => {
  expect(nodejsRefusal(version)).toBeNull();
});
