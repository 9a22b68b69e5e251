foreach name : [
  'login',
  'reach',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['ssh/policy'], cmocka],
      link_args: name == 'reach' ? ['-Wl,--wrap=address_normalize'] : []),
    kwargs: tap)
endforeach
