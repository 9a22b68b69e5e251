// v2.js [NAME] - the npm package node-etcd, on the server at $ENDPOINT; without a name, the names.
'use strict';

const assert = require('node:assert/strict');
const { on } = require('node:events');

const HISTORY_EVENTS = 1000;

// The client, with promises for its callbacks.
function connect() {
  let Etcd;
  try {
    Etcd = require('node-etcd');
  } catch (error) {
    // It brings compiled code for some versions of node, and tools/clients lets nothing be built.
    if (!/bindings file/.test(error.message)) throw error;
    console.log(`SKIP deasync, which node-etcd needs, has no binary for node ${process.version}`);
    process.exit(0);
  }
  const plain = new Etcd(process.env.ENDPOINT);
  const promised = (name) => (...words) => new Promise((resolve, reject) => {
    plain[name](...words, (error, body) => (error ? reject(error) : resolve(body)));
  });
  return new Proxy({}, { get: (_, name) => (name === 'plain' ? plain : promised(name)) });
}

async function next(events) {
  return (await events.next()).value[0];
}

const checks = {
  async 'keys, directories, queues and conditions'(etcd) {
    const made = await etcd.set(encodeURI('conf/größe'), 'a&b=c+d ü', { ttl: 1000 });
    assert.deepEqual([made.action, made.node.key], ['set', '/conf/größe']);
    assert(Date.parse(made.node.expiration) > Date.now());
    assert.equal((await etcd.get(encodeURI('conf/größe'))).node.value, 'a&b=c+d ü');
    await assert.rejects(etcd.get('nothing'), { errorCode: 100, message: 'Key not found' });

    await etcd.set('turn', 'one');
    assert.equal((await etcd.compareAndSwap('turn', 'two', 'one')).prevNode.value, 'one');
    await assert.rejects(etcd.compareAndSwap('turn', 'three', 'one'), { errorCode: 101 });
    await assert.rejects(etcd.set('turn', 'three', { prevExist: false }), { errorCode: 105 });
    assert.equal((await etcd.compareAndDelete('turn', 'two')).action, 'compareAndDelete');

    assert.equal((await etcd.mkdir('queue')).node.dir, true);
    for (const job of ['c', 'a', 'b']) await etcd.create('queue', job);
    const { nodes } = (await etcd.get('queue', { recursive: true, sorted: true })).node;
    assert.deepEqual(nodes.map((node) => node.value), ['c', 'a', 'b']);
    await assert.rejects(etcd.rmdir('queue'), { errorCode: 108 });
    await etcd.rmdir('queue', { recursive: true });
    assert.deepEqual((await etcd.get('/')).node.nodes.map((node) => node.key), ['/conf']);
  },

  async 'a watcher tells every change of a tree in order, and what expires'(etcd) {
    const { modifiedIndex } = (await etcd.set('tree/a', '1')).node;
    const watcher = etcd.plain.watcher('tree', modifiedIndex, { recursive: true });
    const changes = on(watcher, 'change');
    await etcd.set('tree/b/c', '2');
    await etcd.set('beside', '3');
    await etcd.del('tree/a');
    await etcd.set('tree/d', '4', { ttl: 1 });
    for (const wanted of ['set /tree/a', 'set /tree/b/c', 'delete /tree/a', 'set /tree/d', 'expire /tree/d']) {
      const { action, node } = await next(changes);
      assert.equal(`${action} ${node.key}`, wanted);
    }
    watcher.stop();
  },

  async 'a watcher that is behind the history finds its way back'(etcd) {
    const { modifiedIndex } = (await etcd.set('key', 'old')).node;
    for (let done = 0; done <= HISTORY_EVENTS; done += 50) {
      await Promise.all(Array.from({ length: 50 }, () => etcd.set('other', 'x')));
    }
    const watcher = etcd.plain.watcher('key', modifiedIndex);
    const changes = on(watcher, 'change');
    assert.equal((await next(on(watcher, 'resync'))).errorCode, 401);
    await etcd.set('key', 'new');
    assert.equal((await next(changes)).node.value, 'new');
    watcher.stop();
  },

  async 'machines, statistics, and calls that block'(etcd) {
    assert.equal(await etcd.raw('GET', 'v2/machines', null, {}), `http://${process.env.ENDPOINT}`);
    const self = await etcd.selfStats();
    assert.equal(self.state, 'StateLeader');
    assert.equal((await etcd.leaderStats()).leader, self.id);
    assert.equal(etcd.plain.setSync('key', 'value').err, null);
    const { body, headers } = etcd.plain.getSync('key');
    assert.equal(body.node.value, 'value');
    assert.equal(headers['x-etcd-index'], String(body.node.modifiedIndex));
  },
};

async function main() {
  if (process.argv.length < 3) {
    console.log(Object.keys(checks).join('\n'));
    return;
  }
  process.exitCode = 1; // if node runs out of work before the check has ended
  await checks[process.argv[2]](connect());
}

main().then(
  () => process.exit(0),
  (error) => {
    console.error(error);
    process.exit(1);
  },
);
