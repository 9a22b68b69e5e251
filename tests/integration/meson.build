# The program for `run --sanitized`.
if get_option('b_sanitize') == 'address,undefined'
  executable('moat', cmd_main, 'lib/sanitizer.c', include_directories: src, dependencies: all_folders)
endif
