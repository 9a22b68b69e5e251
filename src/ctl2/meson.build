ctl2_lib = static_library('ctl2', files(
  'auth.c', 'ctl2.c', 'health.c', 'help.c', 'keys.c', 'line.c', 'member.c', 'print.c', 'table.c',
  'watch.c',
), include_directories: src, dependencies: [base])
ctl2 = declare_dependency(link_with: ctl2_lib, include_directories: src, dependencies: [ctl])
