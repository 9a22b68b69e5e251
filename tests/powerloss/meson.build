# The server as it is, but for segments so small that they fill and are used again within seconds:
# the log's objects are compiled anew, and so the linker leaves those of its library alone.
powerloss_moat = executable('moat-powerloss',
  cmd_main, files('../../src/db/wal/segment.c'),
  c_args: '-DWAL_SEGMENT_BYTES=(1u<<20)', include_directories: src,
  dependencies: all_folders)
powerloss_shim = shared_library('powerloss-shim', files('shim.c'), name_prefix: '',
  c_args: ['-U_FILE_OFFSET_BITS', '-U_FORTIFY_SOURCE'], # each name is a function of its own here
  gnu_symbol_visibility: 'hidden', dependencies: threads, override_options: ['b_sanitize=none'])
powerloss = executable('powerloss',
  files('aim.c', 'audit.c', 'check.c', 'grpc.c', 'history.c', 'main.c', 'names.c', 'record.c', 'run.c',
        'server.c', 'sites.c', 'tracefile.c', 'volume.c'),
  dependencies: [folders['wire'], folders['server/audit'], nghttp2], include_directories: src)
