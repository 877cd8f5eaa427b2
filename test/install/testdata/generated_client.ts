// Calls every endpoint through the types that openapi-typescript has generated, so the compiler checks the calls against the description.
import createClient from 'openapi-fetch';
import type { components, paths } from './api';

declare const process: { argv: string[] };

const api = createClient<paths>({ baseUrl: process.argv[2] });
const item = '/v1/resources/{kind}/{name}';
const kind = { kind: 'widget' };
const path = { ...kind, name: 'floor/1/door' };

// The name of an event decides the type of its data.
export function describe(e: components['schemas']['WatchEvent']): string | undefined {
  switch (e.event) {
    case 'reset':
      return 'reset';
    case 'synced':
    case 'progress':
      return e.data.revision;
    case 'problem':
      return e.data.detail;
    default:
      return (e.data.previous ?? e.data.item).meta?.owner;
  }
}

async function main() {
  const made = await api.PUT(item, { params: { path, header: { 'If-None-Match': '*' } }, body: { value: { color: 'red' }, ttl: '1h' } });
  console.log('put', made.response.status, made.data?.name);

  const header = { 'If-Match': made.response.headers.get('ETag')! };
  const patched = await api.PATCH(item, { params: { path, header }, body: { value: { open: true }, labels: { floor: '1' } } });
  console.log('patch', JSON.stringify(patched.data?.value));
  const stale = await api.DELETE(item, { params: { path, header } });
  console.log('stale', stale.error?.status, stale.error?.kind);

  const past = await api.GET(item, { params: { path, query: { revision: made.data!.version } } });
  console.log('past', JSON.stringify(past.data?.value));
  const list = await api.GET('/v1/resources/{kind}', { params: { path: kind, query: { selector: 'floor in (1,2)', limit: 10 } } });
  console.log('list', list.data?.items.map((i) => i.name).join());
  const history = await api.GET('/v1/history/{kind}/{name}', { params: { path } });
  console.log('history', history.data?.changes.map((c) => c.action).join());
  const renewed = await api.POST('/v1/renew/{kind}/{name}', { params: { path } });
  console.log('renew', renewed.data?.ttl);

  const watch = await api.GET('/v1/watch/{kind}', { params: { path: kind, query: { initial: true } }, parseAs: 'stream' });
  console.log('watch', watch.response.headers.get('Content-Type'));
  await watch.data?.cancel();

  const done = await api.POST('/v1/transactions', {
    body: {
      preconditions: [{ ...path, version: patched.data!.version }, { ...kind, unchangedSince: list.data!.revision }],
      writes: [{ op: 'put', kind: 'log', name: 'a', value: 1 }],
    },
  });
  console.log('transaction', done.data?.items.map((i) => i.kind).join());
  console.log('delete', (await api.DELETE(item, { params: { path } })).response.status);
}

main();
