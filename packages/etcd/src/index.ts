export { methods } from './generated/rpc.ts';
