foreach name : ['compact', 'differential', 'dbfile', 'ended', 'holes', 'image', 'map', 'open', 'pages', 'rc', 'readers', 'room', 'row', 'store', 'value_cache']
  test('store/' + name,
    executable('test_store_' + name, files(name + '.c', 'helper.c'),
      dependencies: name == 'differential' ? [store, kv, cmocka] : [store, cmocka]),
    protocol: 'tap', env: ['CMOCKA_MESSAGE_OUTPUT=TAP'], timeout: 120)
endforeach
