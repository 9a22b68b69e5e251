// watch.js ADDRESS PREFIX REVISION - print a line "REVISION KEY" for each event, with npm's etcd3.
const { Etcd3 } = require('etcd3');

const [hosts, prefix, revision] = process.argv.slice(2);
const print = (kv) => console.log(`${kv.mod_revision} ${kv.key}`);
new Etcd3({ hosts }).watch().prefix(prefix).startRevision(revision).watcher()
  .on('put', print)
  .on('delete', print);
