import { guideOf } from '@skerry/diagnosis';
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { Databases } from '../io/databases.ts';
import { goTo } from '../io/route.ts';
import { useMay } from '../parts/rights.ts';
import { KeyView } from './keys/key.tsx';
import { NewKey } from './keys/new-key.tsx';
import { Search } from './keys/search.tsx';
import { KeyTree } from './keys/tree.tsx';
import { TreeModel } from './keys/tree-model.ts';
import type { ViewProps } from './props.ts';

/** The key tree of each region, cached for as long as the page is open. */
const trees = new Map<string, TreeModel>();

function treeOf(region: string, databases: Databases): TreeModel {
  const known = trees.get(region);
  if (known === undefined) {
    const made = new TreeModel(() => databases.ofRegion(region));
    trees.set(region, made);
    return made;
  }
  void known.restart();
  return known;
}

const open = (key: string): void => goTo('keys', key);

/** Shows the key tree, and the selected key next to it. */
export function KeysView({ cluster, databases, rest }: ViewProps): JSX.Element {
  const region = guideOf(cluster)?.region ?? '';
  const tree = useMemo(() => treeOf(region, databases), [region]);
  const mayCreate = useMay('change', null);
  const [listings, setListings] = useState(0);
  const listAgain = (): void => {
    void tree.reload();
    setListings((count) => count + 1);
  };
  // Status polls must not redraw the tree.
  const drawn = useMemo(() => <KeyTree tree={tree} selected={rest} open={open} />, [tree, rest]);
  return (
    <>
      <h1>Keys</h1>
      <div class="keys">
        <div class="card side">
          <Search database={() => databases.ofRegion(region)} again={`${region} ${listings}`} open={open}>
            {drawn}
          </Search>
          {mayCreate && (
            <NewKey
              database={() => databases.ofRegion(region)}
              onMade={(key) => {
                listAgain();
                open(key);
              }}
            />
          )}
        </div>
        {rest === '' ? (
          <p class="hint">Select a key to see its value in this region, on each node, and in the other regions.</p>
        ) : (
          <KeyView
            key={`${region} ${rest}`}
            name={rest}
            region={region}
            cluster={cluster}
            databases={databases}
            onListingOutdated={listAgain}
          />
        )}
      </div>
    </>
  );
}
