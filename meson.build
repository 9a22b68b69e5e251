project('moat', 'c',
  version: '0.6.0',
  license: 'Apache-2.0',
  meson_version: '>=0.61.0',
  # gnu2x is the name for C23 that the Meson and the compilers of long-term distributions accept.
  default_options: ['c_std=gnu2x', 'warning_level=2', 'buildtype=debugoptimized', 'b_pie=true',
                    'b_ndebug=false'])

cc = meson.get_compiler('c')
fs = import('fs')

add_project_arguments(cc.get_supported_arguments([
  '-Wpedantic', '-Wshadow', '-Wconversion', '-Wsign-conversion', '-Wcast-qual', '-Wstrict-prototypes',
  '-Wmissing-prototypes', '-Wvla', '-Wundef', '-Wformat=2', '-Wnull-dereference', '-Wswitch-enum',
  '-Wwrite-strings', '-Wimplicit-fallthrough', '-Wduplicated-cond', '-Wlogical-op',
  '-Wjump-misses-init',
  # Event pairs and flag tables are flat initialisers on purpose; designated ones leave the rest zero.
  '-Wno-missing-braces', '-Wno-missing-field-initializers',
  '-fstack-protector-strong', '-fstack-clash-protection', '-fcf-protection', '-mbranch-protection=standard',
  '-ftrivial-auto-var-init=zero', '-fno-strict-aliasing', '-fno-omit-frame-pointer',
  # Since GCC 15, the initializer {0} otherwise clears only the first member of a union.
  '-fzero-init-padding-bits=all',
]), language: 'c')
add_project_arguments('-D_GNU_SOURCE', language: 'c')
if get_option('buildtype') != 'debug' and get_option('b_sanitize') == 'none'
  # Level 3 needs this built-in function of GCC 12. Without it, glibc warns in every file.
  fortify = cc.has_function('__builtin_dynamic_object_size') ? '3' : '2'
  add_project_arguments('-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=' + fortify, language: 'c')
endif
if get_option('checks')
  add_project_arguments('-DMOAT_CHECKS=1', language: 'c')
endif
add_project_link_arguments(cc.get_supported_link_arguments(['-Wl,-z,relro', '-Wl,-z,now']), language: 'c')

use_container = 'To build and run moat in a container, see docs/howto/install.md.'
glibc_minor = cc.get_define('__GLIBC_MINOR__', prefix: '#include <stdlib.h>')
if glibc_minor == '' or glibc_minor.to_int() < 34
  error('moat needs glibc 2.34 or later, and cannot be built with musl.', use_container)
endif

threads = dependency('threads')
resolv = cc.find_library('resolv') # of the C library

other_version = 'Install such a version, and add its pkgconfig directory to PKG_CONFIG_PATH. ' + use_container
foreach line : fs.read('tools/libraries.txt').strip().split('\n')
  if line.startswith('#') or (line.startswith('cmocka ') and not get_option('tests'))
    continue
  endif
  words = line.split()
  conditions = []
  foreach word : words
    conditions += '<=>'.contains(word.substring(0, 1)) ? word : []
  endforeach
  wanted = words[1] + ' ' + ' and '.join(conditions)
  found = dependency(words[1], required: false, kwargs: words[0] == 'raft' ? {'static': true} : {})
  if not found.found()
    error('moat needs @0@, with its headers. Run "make setup".'.format(wanted))
  endif
  foreach condition : conditions
    if not found.version().version_compare(condition)
      error('moat needs @0@, but found @1@.'.format(wanted, found.version()), other_version)
    endif
  endforeach
  set_variable(words[0], found)
endforeach

# Distributions backport these security fixes to older versions, so the version does not decide.
foreach function : ['nghttp2_option_set_stream_reset_rate_limit', 'nghttp2_option_set_max_continuations']
  if not cc.has_header_symbol('nghttp2/nghttp2.h', function, dependencies: nghttp2)
    error('moat needs libnghttp2 >=1.61, but found @0@, which lacks @1@.'.format(nghttp2.version(), function),
          other_version)
  endif
endforeach

src = include_directories('src')

# The library behind each third-party header that tools/layers.txt names. The rest are libc's.
library_of_header = {
  'crypt.h': crypt, 'jansson.h': jansson, 'lmdb.h': lmdb, 'nghttp2': nghttp2, 'openssl': openssl,
  'pthread.h': threads, 'raft.h': raft, 'resolv.h': resolv, 'uv.h': uv, 'yaml.h': yaml, 'zlib.h': zlib,
  'zstd.h': zstd, 'expat.h': expat,
}
math = cc.find_library('m') # linked only where a function of it is called

# Only the folders that use MOAT_VERSION get it, so that a new version does not recompile every file.
version_define = declare_dependency(compile_args: '-DMOAT_VERSION="' + meson.project_version() + '"')
folders_with_version = ['cmd/data', 'cmd/main', 'cmd/ssh', 'etcd/client', 'etcd/conf', 'pki/cfssl',
                        'proxy/v2', 'server/run', 'server/web', 'ssh/proto']

# Each folder in tools/layers.txt is a static library; folders['db/wal'] is the dependency on one.
folders = {}
every_folder = []
every_object = []
foreach line : fs.read('tools/layers.txt').split('\n')
  columns = line.split(':')
  if line.startswith('#') or columns.length() != 3
    continue
  endif
  folder = columns[0].strip()
  needs = [math]
  foreach other : columns[1].split()
    needs += folders[other]
  endforeach
  foreach header : columns[2].split()
    needs += library_of_header.get(header, [])
  endforeach
  folder_options = {'include_directories': src, 'implicit_include_directories': false, 'dependencies': needs}
  if folder in folders_with_version
    folder_options += {'dependencies': needs + [version_define]}
  endif
  # Optimizing sanitized code doubles the compile time, which pays off only where tests spend theirs.
  if get_option('b_sanitize').contains('address') and folder.split('/')[0] in ['core', 'wire', 'db']
    folder_options += {'override_options': ['optimization=1']}
  endif
  subdir('src' / folder) # sets lib
  folders += {folder: declare_dependency(link_with: lib, include_directories: src, dependencies: needs)}
  every_folder += folders[folder]
  every_object += lib.extract_all_objects(recursive: false)
endforeach
all_folders = declare_dependency(dependencies: every_folder)
subdir('src/cmd')

if get_option('tests') or get_option('fuzz')
  subdir('tests/sim/lib')
endif
if get_option('tests')
  subdir('tests')
  executable('sshload', 'bench/sshload.c', dependencies: [folders['ssh/proto'], folders['net/io']], build_by_default: false)
endif
if get_option('fuzz')
  subdir('tests/fuzz')
endif

# man/NAME.SECTION.md becomes the page NAME.SECTION.
scdoc = find_program('scdoc', native: true, required: false)
if scdoc.found() and fs.is_dir('man')
  convert = find_program('man/convert')
  man_pages = []
  foreach page : run_command('find', 'man', '-name', '*.[158].md', check: true).stdout().split()
    output = fs.stem(page)
    source = custom_target(input: page, output: output + '.scd', command: [convert, 'scdoc', '@INPUT@'],
      depend_files: 'docs/reference/flags.md', capture: true)
    man_pages += custom_target(output, input: source, output: output, command: scdoc, feed: true,
      capture: true, build_by_default: true)
  endforeach
  if man_pages.length() > 0
    alias_target('man', man_pages)
  endif
endif

meson.add_install_script('tools/install')
