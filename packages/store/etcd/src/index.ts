export { startEtcd, type EtcdAddress } from './front-end.ts';
