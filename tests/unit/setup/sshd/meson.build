foreach name : [
  'decide',
]
  test(folder / name,
    executable('test_' + name, name + '.c', dependencies: [folders[folder], cmocka],
      c_args: '-DRECORDED="@0@/recorded.txt"'.format(meson.current_source_dir())),
    kwargs: tap)
endforeach
