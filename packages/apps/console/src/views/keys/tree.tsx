import { normalizeProps, useMachine } from '@zag-js/preact';
import * as treeView from '@zag-js/tree-view';
import type { JSX } from 'preact';
import { useId, useMemo } from 'preact/hooks';
import { useStore } from '../../io/store.ts';
import { Shown } from '../../parts/shown.tsx';
import type { Folder, TreeModel } from './tree-model.ts';

/** A node of the tree component. Its `id` consists of its kind and its path. */
interface Node {
  readonly id: string;
  readonly name: string;
  readonly children?: Node[];
  /** Set on a directory, so that the component shows it as one before its children are loaded. */
  readonly childrenCount?: number;
}

interface TreeProps {
  readonly tree: TreeModel;
  readonly selected: string;
  readonly open: (key: string) => void;
}

const more = 'more ';
const folderOf = 'folder ';
const keyOf = 'key ';

export function KeyTree({ tree, selected, open }: TreeProps): JSX.Element {
  const folders = useStore(tree.folders);
  const collection = useMemo(
    () =>
      treeView.collection<Node>({
        nodeToValue: ({ id }) => id,
        nodeToString: ({ name }) => name,
        rootNode: { id: 'root', name: '', children: nodesOf(folders, '') },
      }),
    [folders],
  );
  const service = useMachine(treeView.machine as treeView.Machine<Node>, {
    id: useId(),
    collection,
    translations: { treeLabel: 'Keys' },
    selectedValue: [keyOf + selected],
    onExpandedChange: ({ expandedValue }) => {
      for (const id of expandedValue) void tree.load(id.slice(folderOf.length));
    },
    onSelectionChange: ({ selectedValue: [id = ''] }) => {
      if (id.startsWith(keyOf)) open(id.slice(keyOf.length));
      if (id.startsWith(more)) void tree.more(id.slice(more.length));
    },
  });
  const api = treeView.connect(service, normalizeProps);
  const root = folders.get('');
  if (root === undefined) return <p class="hint">Reading keys…</p>;
  if (root.problem !== null) return <p class="hint">The keys cannot be read: {root.problem}.</p>;
  if (root.children.length === 0)
    return <p class="hint">There are no keys yet. Create one here, or run: skerry kv set greeting hello</p>;
  return (
    <div {...api.getRootProps()} class="tree">
      <div {...api.getTreeProps()} aria-labelledby={undefined}>
        {collection.rootNode.children?.map((node, i) => (
          <TreeNode key={node.id} api={api} node={node} indexPath={[i]} />
        ))}
      </div>
    </div>
  );
}

function nodesOf(folders: ReadonlyMap<string, Folder>, path: string): Node[] {
  const folder = folders.get(path);
  // Show no placeholder while the directory loads, because it could take the focus and then disappear.
  if (folder === undefined) return [];
  if (folder.problem !== null) return [{ id: `wait ${path}`, name: folder.problem }];
  const nodes = folder.children.map((child): Node => {
    const name = child.path.slice(path.length);
    return child.kind === 'key'
      ? { id: keyOf + child.path, name: name === '' ? '(key equal to the prefix)' : name }
      : { id: folderOf + child.path, name, children: nodesOf(folders, child.path), childrenCount: 0 };
  });
  return folder.next === null ? nodes : [...nodes, { id: more + path, name: 'Show more' }];
}

interface TreeNodeProps {
  readonly api: treeView.Api;
  readonly node: Node;
  readonly indexPath: number[];
}

function TreeNode({ api, node, indexPath }: TreeNodeProps): JSX.Element {
  const props = { node, indexPath };
  if (node.children === undefined) {
    return (
      <div {...api.getItemProps(props)} class={`leaf ${node.id.startsWith(more) ? 'more' : ''}`}>
        <Shown text={node.name} />
      </div>
    );
  }
  return (
    <div {...api.getBranchProps(props)}>
      <div {...api.getBranchControlProps(props)} class="leaf branch">
        <Shown text={node.name} />
      </div>
      {api.getNodeState(props).expanded && (
        <div {...api.getBranchContentProps(props)}>
          {node.children.map((child, i) => (
            <TreeNode key={child.id} api={api} node={child} indexPath={[...indexPath, i]} />
          ))}
        </div>
      )}
    </div>
  );
}
