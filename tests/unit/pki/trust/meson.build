foreach name : [
  'bundle',
  'sealed',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      c_args: '-DSAMPLE="@0@/sample"'.format(meson.current_source_dir()),
      dependencies: [folders['pki/trust'], folders['pki/ca'], cmocka]),
    kwargs: tap)
endforeach
