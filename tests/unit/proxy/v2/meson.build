foreach name : [
  'headers',
  'member_urls',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['proxy/v2'], cmocka]),
    kwargs: tap)
endforeach
