export { routes as consulRoutes } from './routes.ts';
export { startConsul, type ConsulAddress } from './server.ts';
