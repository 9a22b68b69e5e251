foreach name : [
  'authority',
  'forwarding',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      c_args: '-DSAMPLE="@0@/tests/released/route-1"'.format(meson.project_source_root()),
      dependencies: [folders[folder], cmocka]),
    kwargs: tap)
endforeach
