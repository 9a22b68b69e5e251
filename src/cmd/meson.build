cmd_main = files('main/main.c')
# The loader reads every relocation at the start. Packed ones take 240 kB less resident memory.
# Before glibc 2.36 the link succeeds, but the program does not start.
packed_relocations = []
if cc.compiles('#include <features.h>\n#if !__GLIBC_PREREQ(2, 36)\n#error\n#endif\nint x;',
    name: 'glibc 2.36')
  packed_relocations = cc.get_supported_link_arguments('-Wl,-z,pack-relative-relocs')
endif
executable('moat', cmd_main, dependencies: all_folders, link_args: packed_relocations)
