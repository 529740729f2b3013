// Preloaded into a node by wide-area.ts. It redirects the node's connections to other regions through simulated links, as a
// router would, so nodes can advertise their real addresses and traffic within a region stays direct.
import net from 'node:net';

/** Maps the port of a node in another region to the port of the link that leads there. */
const routes = JSON.parse(process.env.FAULTS_ROUTES);
const { connect } = net;

net.connect = (options, ...rest) =>
  connect(options?.port in routes ? { ...options, port: routes[options.port] } : options, ...rest);
