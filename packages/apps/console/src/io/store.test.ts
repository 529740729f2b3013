import { h, render } from 'preact';
import { act } from 'preact/test-utils';
import { expect, test } from 'vitest';
import { Store, useStore } from './store.ts';

test('a component shows a value that arrives between its first render and its subscription', async () => {
  const store = new Store('waiting');
  const shown: string[] = [];
  const View = (): null => (shown.push(useStore(store)), null);
  // A component that renders nothing needs no document.
  const container = { nodeType: 1, firstChild: null } as unknown as Parameters<typeof render>[1];
  // `act` runs the effects only after its callback.
  await act(() => {
    render(h(View, null), container);
    store.set('early');
  });
  expect(shown).toEqual(['waiting', 'early']);
  await act(() => store.set('late'));
  await act(() => render(null, container));
  await act(() => store.set('unmounted'));
  expect(shown).toEqual(['waiting', 'early', 'late']);
});
