# tools/fuzz --list prints a line "name lib lib..." for each target. A library is a folder of src/,
# or the name of a dependency in meson.build.
fuzz_programs = []
foreach line : run_command('../../tools/fuzz', '--list', check: true).stdout().strip().split('\n')
  name = ''
  needs = []
  foreach word : line.split()
    if name == ''
      name = word
    else
      needs += word in folders ? folders[word] : get_variable(word)
    endif
  endforeach
  if name != ''
    fuzz_programs += executable('fuzz_' + name, name + '.c', dependencies: needs,
      link_args: '-fsanitize=fuzzer')
  endif
endforeach
if fuzz_programs.length() > 0
  alias_target('fuzz-targets', fuzz_programs)
endif
