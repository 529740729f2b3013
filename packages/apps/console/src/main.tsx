import { loadDocumentEngine } from '@skerry/crdt';
import { render } from 'preact';
import { App } from './app.tsx';
import { Databases } from './io/databases.ts';
import { followFleet } from './io/fleet.ts';
import { Nodes } from './io/nodes.ts';
import { ignoreRepeatedInput } from './parts/action.ts';

const nodes = new Nodes();
const databases = new Databases(nodes);
const fleetStore = followFleet(nodes, databases);
nodes.start();
ignoreRepeatedInput();
// The Keys view needs this module to show documents. It is loaded now, because the node that served the page may die
// before it is used.
void loadDocumentEngine().catch(() => {});
const place = document.getElementById('console');
if (place !== null) {
  place.textContent = '';
  render(<App nodes={nodes} databases={databases} fleetStore={fleetStore} />, place);
}
