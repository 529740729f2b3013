import axios from 'axios';
import { tryAll } from './steps.mjs';

const answer = ({ status, data, headers }) => ({ status, body: data, tag: headers.etag });
const orError = (call) => call.then(answer, (error) => answer(error.response));

await tryAll('axios', {
  put: (url, value, headers) => orError(axios.put(url, value, { headers })),
  get: (url) => orError(axios.get(url)),
  raw: (url) => orError(axios.get(url, { responseType: 'arraybuffer' })),
  post: (url, body) => orError(axios.post(url, body)),
  remove: (url) => orError(axios.delete(url)),
});
