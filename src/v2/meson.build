v2_lib = static_library('v2', files(
  'error.c', 'event.c', 'listing.c', 'path.c', 'request.c', 'rows.c', 'store.c', 'text.c', 'tree.c', 'wait.c', 'write.c',
), include_directories: src)
v2 = declare_dependency(link_with: v2_lib, include_directories: src, dependencies: [base, wire])
