// put.js URL CA CERT KEY NAME VALUE - put a key with npm's etcd3 over mutual TLS.
const { readFileSync } = require('fs');
const { Etcd3 } = require('etcd3');

const [hosts, ca, cert, key, name, value] = process.argv.slice(2);
const [rootCertificate, certChain, privateKey] = [ca, cert, key].map(path => readFileSync(path));
const client = new Etcd3({ hosts, credentials: { rootCertificate, certChain, privateKey } });
client.put(name).value(value).then(() => client.close());
