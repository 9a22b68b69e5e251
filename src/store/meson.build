store_lib = static_library('store', files(
  'batch.c', 'compact.c', 'dbfile.c', 'holes.c', 'image.c', 'map.c', 'open.c', 'rc.c', 'readers.c',
  'room.c', 'row.c', 'store.c', 'tables.c', 'value_cache.c',
), include_directories: src, dependencies: [base, env, lmdb])
store = declare_dependency(link_with: store_lib, include_directories: src,
  dependencies: [base, env, lmdb])
