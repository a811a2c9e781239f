// Runs one call of minio-js for test_minio_js.py. It reads the call as JSON and prints the outcome as JSON.
// The call is an expression. It sees the method as `call`, the `client`, the package `Minio` and the helpers below.
import fs from 'node:fs';
import { PassThrough, Readable } from 'node:stream';
import * as Minio from 'minio';
import { CredentialProvider } from 'minio/dist/esm/CredentialProvider.mjs';

// The methods that the package's declarations do not mark as private or protected.
function publicMethods(object, declarations) {
  const text = fs.readFileSync(new URL(`node_modules/minio/dist/esm/internal/${declarations}`, import.meta.url), 'utf8');
  const hidden = new Set(['constructor', ...[...text.matchAll(/(?:private|protected) (\w+)/g)].map((found) => found[1])]);
  const names = new Set();
  for (let at = Object.getPrototypeOf(object); at !== Object.prototype; at = Object.getPrototypeOf(at)) {
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(at))) {
      if (typeof value === 'function' && !hidden.has(name)) names.add(name);
    }
  }
  return [...names];
}

async function drain(value) {
  if (!(value instanceof Readable)) return value;
  const items = [];
  for await (const item of value) items.push(item);
  return value.readableObjectMode ? items : Buffer.concat(items).toString();
}

const request = JSON.parse(fs.readFileSync(0, 'utf8'));
const client = new Minio.Client({
  endPoint: request.host, port: request.port, useSSL: false, accessKey: request.access, secretKey: request.secret,
});
const owner = request.method in client ? client : client.extensions;
const scope = {
  Minio,
  CredentialProvider,
  client,
  call: (...values) => owner[request.method](...values),
  methods: () => [...publicMethods(client, 'client.d.mts'), ...publicMethods(client.extensions, 'extensions.d.mts')],
  byCallback: (start) => new Promise((resolve, reject) => start((error, value) => (error ? reject(error) : resolve(value)))),
  firstEvent: (poller) => new Promise((resolve, reject) => poller.on('notification', resolve).on('error', reject)),
  async trace(use) {
    const stream = new PassThrough();
    client.traceOn(stream);
    await use();
    return drain(stream.end());
  },
};

let outcome;
try {
  const evaluate = new Function(...Object.keys(scope), `return (async () => (${request.call}))()`);
  outcome = { result: await drain(await evaluate(...Object.values(scope))) };
} catch (error) {
  if (!(error instanceof Minio.S3Error) || !error.code) throw error;
  outcome = { error: error.code };
}
process.stdout.write(JSON.stringify(outcome), () => process.exit(0));
