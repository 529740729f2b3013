import type { ComponentChildren, JSX } from 'preact';
import { goTo } from '../io/route.ts';

interface FilterProps {
  /** The view to navigate to when the user selects a region. */
  readonly view: string;
  readonly regions: readonly string[];
  readonly region: string;
  readonly prefix: string;
  readonly setPrefix: (prefix: string) => void;
  /** Further filters. */
  readonly children?: ComponentChildren;
}

/** Selects a region and a key prefix. */
export function RegionFilter({ view, regions, region, prefix, setPrefix, children }: FilterProps): JSX.Element {
  return (
    <p class="buttons">
      <label>
        Region{' '}
        <select value={region} onChange={({ currentTarget }) => goTo(view, currentTarget.value)}>
          {regions.map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </label>
      <label>
        Key prefix{' '}
        <input
          type="search"
          value={prefix}
          autocomplete="off"
          spellcheck={false}
          onInput={({ currentTarget }) => setPrefix(currentTarget.value)}
        />
      </label>
      {children}
    </p>
  );
}
