# The server as it is, but for segments so small that they fill and are used again within seconds:
# the files that use the sizes are compiled again, so the linker ignores them in the libraries.
powerloss_moat = executable('moat-powerloss',
  cmd_main, files('../../src/db/member/member.c', '../../src/db/member/trim.c',
                  '../../src/db/wal/recover.c'),
  c_args: ['-include', meson.current_source_dir() / 'small_wal.h'], include_directories: src,
  dependencies: all_folders)
powerloss_shim = shared_library('powerloss-shim', files('shim.c'), name_prefix: '',
  c_args: ['-U_FILE_OFFSET_BITS', '-U_FORTIFY_SOURCE'], # each name is a function of its own here
  gnu_symbol_visibility: 'hidden', dependencies: threads, override_options: ['b_sanitize=none'])
powerloss = executable('powerloss',
  files('aim.c', 'audit.c', 'check.c', 'grpc.c', 'history.c', 'main.c', 'names.c', 'record.c', 'run.c',
        'server.c', 'sites.c', 'tracefile.c', 'volume.c'),
  dependencies: [folders['wire'], folders['server/audit'], nghttp2], include_directories: src)
